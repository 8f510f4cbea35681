// The threads that work on the disk of a simulated machine.
#include "core/job_store/upgrade.h"
#include "tools/sim/format1.h"
#include "tools/sim/machine/process.h"

namespace headrace::sim {
namespace {

constexpr std::chrono::seconds kSyncWithin{1};
constexpr Nanos kRead{Micros{80}};

}  // namespace

void Machine::inherit(const std::vector<Tag>& tags) {
  const auto id_of = [&](Tag tag) { return world_.ledger.job(tag).id.value_or(JobId::from_halves(id_.high(), 7 * tag)); };
  WriteBatch batch;
  for (const auto tag : tags) {
    auto spec = new_job(world_.ledger.job(tag).plan, now().wall);
    job::Job job;
    job.number = 7 * tag;
    job.id = id_of(tag);
    job.foreign_id = spec.id.has_value();
    job.topic = spec.topic;
    job.priority = spec.priority;
    job.max_attempts = spec.max_attempts;
    job.due = spec.not_before;
    job.params = spec.params;
    job.payload = spec.payload;
    if (!job.due && world_.random.chance(0.1)) job.dispatch = {{1, tag}, id_};
    put_format1(batch, job, tag);
  }
  HEADRACE_CHECK(store_->write(batch, true));
  for (bool done = false; !done; store_->crash(world_.random)) {
    ShortLived store(*store_, world_.random.below(9));
    done = job::upgrade(store, id_, now(), [](LogCode, const auto&) {}).has_value();
  }
  shadow_.rebuild(*store_->snapshot().value());
  for (const auto tag : tags) {
    world_.ledger.asked(tag, plan_.number);
    world_.ledger.added(tag, id_of(tag), Level::kDisk);
  }
}

void Machine::submit(Commit commit) {
  process_->submitted = commit.number;
  if (program_ != nullptr) program_->submitted(plan_.number, commit);
  if (world_.plant == Plant::kCommitsTooSoon) {
    input([n = commit.number](Peer& peer, const Now& at) { peer.on_commit(at, n, n); });
  }
  // A replica set would give up a sound replica.
  if (commit.damage) world_.ledger.broken(Check::kWhole, named() + " finds damage in a sound store");
  process_->pending.push_back(std::move(commit));
  plan_.is_set ? lodging_->propose(process_->pending.back()) : begin_commit();
}

// Takes all that waits: one write, and one sync if any of it asks for one.
void Machine::begin_commit() {
  Process& process = *process_;
  if (process.committing || process.pending.empty() || process.failed) return;
  if (plan_.number == 0 && is_held_up_by(Standstill::kHungDisk)) return;
  process.committing = true;
  process.under_way = std::move(process.pending);
  process.pending.clear();
  const bool sync = std::any_of(process.under_way.begin(), process.under_way.end(),
                                [](const auto& c) { return c.level == Level::kDisk; });
  const auto most = sync ? world_.disk.sync : world_.disk.write;
  Nanos time{world_.random.between(most.count() / 4, most.count())};
  if (world_.random.chance(world_.disk.stall)) {
    time += Nanos{world_.random.between(0, world_.disk.stalled.count())};
  }
  const bool early = sync && std::any_of(process.under_way.begin(), process.under_way.end(), [](const auto& c) {
    return c.early || c.level == Level::kOs;
  });
  if (early) {
    world_.events.after(time / 4, [this, life = life_] {
      if (life == life_ && up()) write_early();
    });
  }
  world_.events.after(time, [this, life = life_] {
    if (life == life_ && up()) finish_commit();
  });
}

// Before its sync, for those who wait for no more than that.
void Machine::write_early() {
  Process& process = *process_;
  WriteBatch batch;
  for (const auto& commit : process.under_way) batch.append(commit.batch);
  if (!store_->write(batch, false)) return;  // never here
  shadow_.write(batch);
  process.in_file = true;
  process.written = process.under_way.back().number;
  if (program_ != nullptr) program_->wrote(plan_.number, process.synced);
  input([written = process.written, synced = process.synced](Peer& peer, const Now& at) {
    peer.on_commit(at, written, synced);
  });
}

void Machine::finish_commit() {
  Process& process = *process_;
  WriteBatch batch;
  bool sync = false;
  const bool in_file = std::exchange(process.in_file, false);
  for (auto& commit : process.under_way) {
    if (!in_file) batch.append(commit.batch);
    sync = sync || commit.level == Level::kDisk;
  }
  const auto number = process.under_way.back().number;
  process.under_way.clear();
  process.committing = false;
  if (world_.random.chance(world_.disk.failure)) store_->fail_next_write();
  // Without its opening commit, a store would give job numbers twice, and the node would abort.
  const bool forgets =
      world_.plant == Plant::kLosesWrites && world_.random.chance(0.05) && process.synced != 0;
  if (!forgets) {
    if (auto written = store_->write(batch, sync); !written) {
      // What a failed write leaves is anybody's guess; here all of it is in the file.
      shadow_.write(batch);
      process.failed = written.error();
      return wake();
    }
  }
  world_.trace.mix(number);
  shadow_.write(batch);
  if (sync) shadow_.sync();
  if (world_.plant == Plant::kRewritesOutcomes) rewrite_outcome();
  process.written = process.through = number;
  if (sync) process.synced = number;
  if (program_ != nullptr) program_->wrote(plan_.number, process.synced);
  if (process.synced < number && !process.sync_waits) {
    process.sync_waits = true;
    world_.events.after(kSyncWithin, [this, life = life_] {
      if (life == life_ && up()) sync_late();
    });
  }
  input([this, number, synced = process.synced](Peer& peer, const Now& at) {
    peer.on_commit(at, number, synced);
    submit_reads();
  });
  begin_commit();
}

void Machine::rewrite_outcome() {
  for (const auto& [number, row] : shadow_.written().jobs) {
    if (row.state != JobState::kSucceeded) continue;
    job::Standing job;
    job.number = number;
    job.state = JobState::kGivenUp;
    return shadow_.write(Shadow::row_of(job));
  }
}

// What was only written is synced within a second, with or without further commits.
void Machine::sync_late() {
  Process& process = *process_;
  process.sync_waits = false;
  if (process.failed || process.synced == process.written) return;
  if (!store_->write({}, true)) return;
  shadow_.sync();
  process.synced = process.written;
  if (program_ != nullptr) program_->wrote(plan_.number, process.synced);
  input([number = process.synced](Peer& peer, const Now& at) {
    peer.on_commit(at, number, number);
  });
}

void Machine::submit_reads() {
  Process& process = *process_;
  std::vector<ReadTask> tasks;
  const auto may_begin = [&](const Read& read) { return read.after <= process.through; };
  for (auto& read : process.reads) {
    if (may_begin(read)) tasks.push_back(std::move(read.task));
  }
  std::erase_if(process.reads, may_begin);
  if (tasks.empty()) return;
  const Nanos time = kRead + Nanos{world_.random.between(0, kRead.count())};
  world_.events.after(time, [this, life = life_, tasks = std::move(tasks)] {
    if (life != life_ || !up() || process_->failed) return;
    const auto snapshot = store_->snapshot();
    for (const auto& task : tasks) {
      input([continuation = task(**snapshot)](Peer& peer, const Now& at) {
        peer.on_read(at, continuation);
      });
    }
  });
}

// The process ends. Of a commit under way the log may hold all or nothing.
void Machine::tear(bool power) {
  Process& process = *process_;
  if (!store_ || !process.committing || process.in_file || process.failed) return;
  if (world_.random.chance(0.5)) return;
  WriteBatch batch;
  for (const auto& commit : process.under_way) batch.append(commit.batch);
  const auto written = store_->write(batch, false);
  if (written && !power) shadow_.write(batch);
}

// The process begins a new life without ending: whoever waits hears that nobody knows. What a
// failed write left is unknown, so that is taken as a power cut.
void Machine::begin_anew(const Error& why) {
  world_.trace.line(world_.events.now(), named() + " opens anew: " + why.message);
  const bool power = process_->failed.has_value();
  auto answers = process_->peer->abandon(why);
  for (auto& answer : answers) act(answer);
  kept_plane_ = process_->plane;
  end_process(power);
  reopened_ = true;
  start();
}

}  // namespace headrace::sim
