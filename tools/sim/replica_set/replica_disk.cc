#include "tools/sim/replica_set/replica_disk.h"

#include "core/base/check.h"

namespace headrace::sim {

void ReplicaDisk::replace(std::shared_ptr<MemoryStore> store) {
  store_ = std::move(store);
  ++place_;
}

void ReplicaDisk::after(Nanos delay, std::function<void()> what) {
  world_.events.after(delay, [this, life = life_, what = std::move(what)] {
    if (life == life_) what();
  });
}

Nanos ReplicaDisk::time_of(bool sync) const {
  const auto most = (sync ? world_.disk.sync : world_.disk.write).count();
  Nanos time{world_.random.between(most / 4, most)};
  if (world_.random.chance(world_.disk.stall))
    time += Nanos{world_.random.between(0, world_.disk.stalled.count())};
  return time;
}

void ReplicaDisk::carry_out(replica::Output& output) {
  for (Commit& commit : output.commits) pending_.push_back(std::move(commit));
  begin_commit();
  for (ReadTask& task : output.reads) {
    after(Micros{world_.random.between(80, 160)},
          [this, task = std::move(task)] { reports_.read(task(*store_->snapshot().value())); });
  }
  for (replica::CopyWrite& write : output.copy) copy(std::move(write));
}

// Joins all waiting commits into one write.
void ReplicaDisk::begin_commit() {
  if (in_progress_ != 0 || pending_.empty()) return;
  bool sync = false;
  bool early = false;
  for (const Commit& commit : std::exchange(pending_, {})) {
    unwritten_.append(commit.batch);
    in_progress_ = commit.number;
    sync |= commit.level == Level::kDisk;
    early |= commit.early || commit.level == Level::kOs;
  }
  const Nanos time = time_of(sync);
  if (sync && early) {
    after(time / 4, [this] {
      HEADRACE_CHECK(store_->write(std::exchange(unwritten_, {}), false));
      reports_.committed(in_progress_, synced_);
    });
  }
  after(time, [this, sync] { finish_commit(sync); });
}

void ReplicaDisk::finish_commit(bool sync) {
  if (!world_.calm && world_.random.chance(world_.disk.failure)) store_->fail_next_write();
  if (!store_->write(std::exchange(unwritten_, {}), sync)) {
    stop(true);  // Nobody knows what a failed write has left.
    return reports_.reopen();
  }
  if (sync) synced_ = in_progress_;
  reports_.committed(std::exchange(in_progress_, 0), synced_);
  begin_commit();
}

void ReplicaDisk::copy(replica::CopyWrite write) {
  const MonoTime now = world_.events.now();
  copy_busy_until_ = std::max(copy_busy_until_, now) + time_of(write.last);
  after(copy_busy_until_ - now, [this, write = std::move(write)] {
    if (write.first) copy_ = std::make_shared<MemoryStore>();
    HEADRACE_CHECK(copy_->write(write.batch, write.last));
    if (!write.last) return reports_.copied();
    auto complete = copy_;
    stop(false);
    replace(std::move(complete));
    reports_.reopen();
  });
}

void ReplicaDisk::stop(bool power) {
  ++life_;
  if (!unwritten_.empty() && world_.random.chance(0.5))
    HEADRACE_CHECK(store_->write(unwritten_, false));
  if (store_) power ? store_->crash(world_.random) : store_->reopen();
  pending_.clear();
  unwritten_.clear();
  in_progress_ = synced_ = 0;
  copy_.reset();
  copy_busy_until_ = {};
}

}  // namespace headrace::sim
