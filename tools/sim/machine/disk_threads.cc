#include "tools/sim/machine/disk_threads.h"

#include <algorithm>
#include <utility>

#include "core/store/keys.h"

namespace headrace::sim {
namespace {

constexpr std::chrono::seconds kSyncWithin{1};
constexpr Nanos kRead{Micros{80}};

WriteBatch without_erased_outcomes(const WriteBatch& batch) {
  WriteBatch rest;
  batch.each([&](BytesView key, BytesView value) { rest.put(key, value); },
             [&](BytesView key) {
               if (!keys::in_space(key, keys::Space::kPartOutcome) &&
                   !keys::in_space(key, keys::Space::kPartResult))
                 rest.erase(key);
             });
  return rest;
}

}  // namespace

void DiskThreads::submit(Commit commit) {
  if (context_.program != nullptr) context_.program->submitted(context_.plan.number, commit);
  if (world_.plant == Plant::kCommitsTooSoon) {
    context_.input([n = commit.number](Peer& peer, const Now& at) { peer.on_commit(at, n, n); });
  }
  if (world_.plant == Plant::kKeepsOutcomes) commit.batch = without_erased_outcomes(commit.batch);
  // A replica set would give up a sound replica.
  if (commit.damage) {
    world_.ledger.broken(Check::kWhole, context_.name + " finds damage in a sound store");
  }
  pending_.push_back(std::move(commit));
  context_.plan.is_set ? set_host_->propose(pending_.back()) : begin_commit();
}

// Joins all pending commits into one write, with one sync if any of them asks for it.
void DiskThreads::begin_commit() {
  if (committing_ || pending_.empty() || failure_) return;
  if (context_.plan.number == 0 &&
      context_.standstill.holds_up(Standstill::kHungDisk, world_.events.now())) {
    return;
  }
  committing_ = true;
  under_way_ = std::move(pending_);
  pending_.clear();
  const bool sync = std::any_of(under_way_.begin(), under_way_.end(),
                                [](const auto& c) { return c.level == Level::kDisk; });
  const auto most = sync ? world_.disk.sync : world_.disk.write;
  Nanos time{world_.random.between(most.count() / 4, most.count())};
  if (world_.random.chance(world_.disk.stall)) {
    time += Nanos{world_.random.between(0, world_.disk.stalled.count())};
  }
  const bool early = sync && std::any_of(under_way_.begin(), under_way_.end(), [](const auto& c) {
                       return c.early || c.level == Level::kOs;
                     });
  if (early) {
    context_.after(time / 4, [this] { write_early(); });
  }
  context_.after(time, [this] { finish_commit(); });
}

// Reports the write before its sync, for the callers that do not wait for the sync.
void DiskThreads::write_early() {
  WriteBatch batch;
  for (const auto& commit : under_way_) batch.append(commit.batch);
  if (!store_->write(batch, false)) return;  // Only finish_commit() injects failures.
  shadow_.write(batch);
  in_file_ = true;
  written_ = under_way_.back().number;
  if (context_.program != nullptr) context_.program->wrote(context_.plan.number, synced_);
  context_.input([written = written_, synced = synced_](Peer& peer, const Now& at) {
    peer.on_commit(at, written, synced);
  });
}

void DiskThreads::finish_commit() {
  WriteBatch batch;
  bool sync = false;
  const bool in_file = std::exchange(in_file_, false);
  for (auto& commit : under_way_) {
    if (!in_file) batch.append(commit.batch);
    sync = sync || commit.level == Level::kDisk;
  }
  const auto number = under_way_.back().number;
  under_way_.clear();
  committing_ = false;
  if (world_.random.chance(world_.disk.failure)) store_->fail_next_write();
  // Without its opening commit, a store would give job numbers twice, and the node would abort.
  const bool forgets =
      world_.plant == Plant::kLosesWrites && world_.random.chance(0.05) && synced_ != 0;
  if (!forgets) {
    if (auto written = store_->write(batch, sync); !written) {
      // A failed write may leave anything behind. Here it leaves the whole batch in the file.
      shadow_.write(batch);
      failure_ = written.error();
      return context_.wake();
    }
  }
  world_.trace.mix(number);
  shadow_.write(batch);
  if (sync) shadow_.sync();
  if (world_.plant == Plant::kRewritesOutcomes) rewrite_outcome();
  written_ = readable_ = number;
  if (sync) synced_ = number;
  if (context_.program != nullptr) context_.program->wrote(context_.plan.number, synced_);
  if (synced_ < number && !sync_waits_) {
    sync_waits_ = true;
    context_.after(kSyncWithin, [this] { sync_late(); });
  }
  context_.input([this, number, synced = synced_](Peer& peer, const Now& at) {
    peer.on_commit(at, number, synced);
    submit_reads();
  });
  begin_commit();
}

void DiskThreads::rewrite_outcome() {
  for (const auto& [number, row] : shadow_.written().jobs) {
    if (row.state != JobState::kSucceeded) continue;
    job::Standing job;
    job.number = number;
    job.state = JobState::kGivenUp;
    return shadow_.write(Shadow::row_of(job));
  }
}

// Unsynced writes are synced within a second, even if no further commit comes.
void DiskThreads::sync_late() {
  sync_waits_ = false;
  if (failure_ || synced_ == written_) return;
  if (!store_->write({}, true)) return;
  shadow_.sync();
  synced_ = written_;
  if (context_.program != nullptr) context_.program->wrote(context_.plan.number, synced_);
  context_.input(
      [number = synced_](Peer& peer, const Now& at) { peer.on_commit(at, number, number); });
}

void DiskThreads::add_reads(std::vector<Read> reads) {
  for (auto& one : reads) reads_.push_back(std::move(one));
  submit_reads();
}

void DiskThreads::submit_reads() {
  std::vector<ReadTask> tasks;
  const auto may_begin = [&](const Read& read) { return read.after <= readable_; };
  for (auto& read : reads_) {
    if (may_begin(read)) tasks.push_back(std::move(read.task));
  }
  std::erase_if(reads_, may_begin);
  if (tasks.empty()) return;
  const Nanos time = kRead + Nanos{world_.random.between(0, kRead.count())};
  context_.after(time, [this, tasks = std::move(tasks)] {
    if (failure_) return;
    const auto snapshot = store_->snapshot();
    for (const auto& task : tasks) {
      context_.input([continuation = task(**snapshot)](Peer& peer, const Now& at) {
        peer.on_read(at, continuation);
      });
    }
  });
}

void DiskThreads::interrupt(bool power) {
  if (!store_ || !committing_ || in_file_ || failure_) return;
  if (world_.random.chance(0.5)) return;
  WriteBatch batch;
  for (const auto& commit : under_way_) batch.append(commit.batch);
  const auto written = store_->write(batch, false);
  if (written && !power) shadow_.write(batch);
}

void DiskThreads::committed(CommitNumber number) {
  std::erase_if(pending_, [&](const Commit& commit) {
    if (commit.number <= number) shadow_.write(commit.batch);
    return commit.number <= number;
  });
  shadow_.sync();
  world_.trace.mix(number);
  written_ = synced_ = readable_ = number;
  if (context_.program != nullptr) context_.program->wrote(context_.plan.number, number);
  context_.input([this, number](Peer& peer, const Now& at) {
    peer.on_commit(at, number, number);
    submit_reads();
  });
}

}  // namespace headrace::sim
