#include "nodes/storage/commit_thread.h"

#include <algorithm>
#include <utility>

#include "headrace/limits/node.h"
#include "nodes/threads/thread.h"

namespace headrace::runtime {

Result<void> CommitThread::start() {
  auto thread = start_thread("hr-commit", [this] { run(); });
  if (!thread) return fail(thread.error());
  thread_ = std::move(*thread);
  return {};
}

CommitThread::~CommitThread() {
  if (!thread_.joinable()) return;
  {
    const std::lock_guard lock(mutex_);
    ending_ = true;
  }
  wake_.notify_one();
  thread_.join();
}

void CommitThread::submit(std::vector<Commit> commits) {
  bool first = false;
  {
    const std::lock_guard lock(mutex_);
    first = pending_.empty();
    for (auto& commit : commits) pending_.push_back(std::move(commit));
  }
  if (first) wake_.notify_one();
}

void CommitThread::run() {
  std::vector<Commit> taken;
  for (bool ending = false; !ending;) {
    {
      std::unique_lock lock(mutex_);
      wait(lock);
      ending = ending_;
      taken.swap(pending_);
    }
    write(taken);
    taken.clear();
    const bool sync_due = done_.synced < done_.written && (ending || mono_now() >= sync_at_);
    if (sync_due) put(WriteBatch{}, true, done_.written, done_.written);
    if (mono_now() >= look_at_) {
      if (!look_at_disk_()) put({}, false, done_.written, done_.through);  // Reports the failure.
      look_at_ = mono_now() + kIdleLook;
    }
    // Looks at the disk again, so that freed space is seen though nothing is written.
    if (!store_.room() && !done_.failed) static_cast<void>(store_.stats());
    // Only a write hears of a compaction that has failed, and keeps its space.
    if (!store_.room() && !done_.failed && !store_.write({}, false)) put({}, false, done_.written, done_.through);
  }
}

// Until there is work, or it is time for what is done without any.
void CommitThread::wait(std::unique_lock<std::mutex>& lock) {
  const auto ready = [this] { return ending_ || !pending_.empty(); };
  auto until = std::min(sync_at_, look_at_);
  if (!store_.room() && !done_.failed) until = std::min(until, mono_now() + kLookAgain);
  if (until == kNever) {
    wake_.wait(lock, ready);
  } else {
    wake_.wait_until(lock, steady(until), ready);
  }
}

void CommitThread::write(std::vector<Commit>& taken) {
  bool sync = false, early = false;
  for (auto next = taken.begin(); next != taken.end();) {
    WriteBatch joined;
    do {
      sync = sync || next->level == Level::kDisk;
      early = early || next->early || next->level == Level::kOs;
      WriteBatch batch = std::move(next->batch);
      if (joined.empty()) std::swap(joined, batch);
      joined.append(batch);
    } while (++next != taken.end() && joined.bytes() + next->batch.bytes() <= limits::kJoinedBytes);
    const auto number = std::prev(next)->number;
    const bool syncs = sync && next == taken.end();
    if (!syncs || early) {
      put(joined, false, number, sync ? done_.through : number);
      joined.clear();
    }
    if (syncs) put(joined, true, number, number);
  }
}

void CommitThread::put(const WriteBatch& batch, bool sync, CommitNumber written,
                       CommitNumber through) {
  if (done_.failed) return;
  if (auto done = store_.write(batch, sync); !done) {
    done_.failed = done.error();
    sync_at_ = kNever;
    report_(done_);
    return;
  }
  done_.written = written;
  done_.through = through;
  if (sync) {
    done_.synced = written;
    sync_at_ = kNever;
  } else if (sync_at_ == kNever) {
    sync_at_ = mono_now() + kSyncWithin;
  }
  report_(done_);
}

}  // namespace headrace::runtime
