#include "core/job/owner/transfer/job_importer.h"

#include <algorithm>
#include <unordered_map>

#include "core/base/utf8.h"
#include "core/job_store/ids/tombstones.h"

namespace headrace::job {
namespace {

bool is_same_job(const Job& arriving, const Job& here) {
  if (here.extended->moved) return false;  // The job is coming back.
  // A tenant must not make another party's job look like a repeat.
  if (here.extended->id_from_tenant && here.purged)
    return arriving.extended->id_from_tenant && have_same_content(arriving, here);
  return (here.purged && fingerprint(here) == 0) || have_same_content(arriving, here);
}

// Whether `here` keeps its ID against a different job. Only an ID that a tenant has chosen ever
// yields, by the same rule as in a lookup (core/router/job_lookup.cc).
bool keeps_id(const Job& here, const Job& arriving) {
  const bool from_tenant = arriving.extended->id_from_tenant;
  if (here.extended->moved &&
      (!from_tenant || fingerprint(here) == 0 || have_same_content(arriving, here)))
    return false;
  if (is_same_job(arriving, here)) return false;
  if (!here.extended->id_from_tenant) return true;
  return from_tenant && !here.purged && here.added <= arriving.added;
}

// Whether a job that arrives with its queue goes before the jobs that wait here.
bool goes_ahead(const Job& job, const Lane& lane, const TransferBatch& transfer) {
  if (transfer.label.purpose != TransferLabel::Purpose::kMove && !transfer.label.ahead)
    return false;
  if (job.waits() || (job.due && !(job.pauses() && lane.strict())))
    return false;  // It joins the end.
  // An undone move also brings the jobs that were added at its target, and those were never ahead.
  if (transfer.undo_rank != 0 && !transfer.label.ahead) return !lane.in || job.extended->ahead;
  return lane.in != nullptr;
}

// Whether a job that arrives with its queue has been at a home of that queue.
bool was_at_home(const Job& job, const TransferBatch& transfer) {
  if (transfer.label.purpose != TransferLabel::Purpose::kMove) return false;
  // An undone move also brings the jobs that were added at its target. Those have never started,
  // and must not take a key from a job of the old home.
  return transfer.undo_rank == 0 || job.extended->ahead || job.deliveries > 0;
}

}  // namespace

struct JobImporter::Screening {
  TransferBatch transfer;
  MayMerge may_merge;
  Screened done;
  std::uint64_t began = 0;  // By CallerIds::now().
  // Jobs that this node had sent when the lookups began. The other node may have taken such a job
  // and sent it back already, and then the copy here is about to go.
  std::set<std::uint64_t> sent{};
  // These two hold the sender's numbers of jobs.
  std::set<std::uint64_t> duplicates{};
  std::set<std::uint64_t> id_is_taken{};

  // Of two adds of one workflow, the add that a home has accepted goes on.
  void note_twins(const Job& arriving, const Job& here) {
    const bool is_other_add =
        arriving.in_workflow() && arriving.link->key.is_zero() && may_merge(arriving) &&
        (here.purged || !here.linked || !here.add().is_zero()) && arriving.add() != here.add();
    const bool outranks = is_other_add && here.waits() && here.extended->awaits_root &&
                          !arriving.extended->awaits_root;
    if (sent.contains(here.number) &&
        (!is_other_add || here.extended->awaits_root == arriving.extended->awaits_root))
      return;
    if (is_other_add) transfer.duplicate_roots.push_back(outranks ? here : arriving);
    if (!outranks) duplicates.insert(arriving.number);
  }
};

void JobImporter::drop_duplicates(Turn& turn, TransferBatch transfer, MayMerge may_merge,
                                  Screened done) {
  if (transfer.jobs.empty()) return done(turn, std::move(transfer));
  screen(std::make_shared<Screening>(Screening{std::move(transfer), may_merge, std::move(done)}));
}

void JobImporter::screen(const std::shared_ptr<Screening>& screening) {
  screening->began = storage_.caller_ids().now();
  screening->sent = waiting_.outgoing().finished();
  for (const auto& [number, left_lane] : waiting_.outgoing().all()) screening->sent.insert(number);
  for (const Job& job : screening->transfer.jobs) {
    storage_.caller_ids().begin_lookup(job.id);
    // A job whose lookup fails is taken, because a second run is better than none.
    const auto read = [this, screening, &job](Turn& turn, const Result<Lookups::Found>& found) {
      if (found && found->job && is_same_job(job, *found->job))
        screening->note_twins(job, *found->job);
      if (found && found->job && keeps_id(*found->job, job))
        screening->id_is_taken.insert(job.number);
      if (&job == &screening->transfer.jobs.back()) screened(turn, screening);
    };
    storage_.look_up(job.id, read);
  }
}

void JobImporter::screened(Turn& turn, const std::shared_ptr<Screening>& screening) {
  auto& jobs = screening->transfer.jobs;
  bool added_meanwhile = false;
  for (const Job& job : jobs)
    added_meanwhile |= storage_.caller_ids().end_lookup(job.id, screening->began);
  if (added_meanwhile) return screen(screening);
  std::erase_if(jobs, [&](const Job& job) {
    const auto here = storage_.find_memory_job(job.id);
    const bool in_memory =
        here && is_same_job(job, *here) && !screening->sent.contains(here->number);
    return (in_memory || screening->duplicates.contains(job.number)) && screening->may_merge(job);
  });
  settle_ids(turn, *screening);
  screening->done(turn, std::move(screening->transfer));
}

// A stored job cannot be renamed. If such a job yields, the row of its ID names the arriving job.
// The two jobs may later leave in one batch.
void JobImporter::settle_ids(Turn& turn, Screening& screening) {
  const auto rename = [&](Job& job) {
    if (!screening.may_merge(job)) return;
    const JobId old = std::exchange(job.id, replacement_id(turn, job));
    if (job.link->root == old) {
      job.link.edit().renamed_from = job.first_root();
      job.link.edit().root = job.id;
    }
    if (job.extended) job.extended.edit().id_from_tenant = false;
  };
  std::unordered_map<JobId, Job*> holders;
  for (Job& job : screening.transfer.jobs) {
    const auto in_memory = storage_.find_memory_job(job.id);
    if (screening.id_is_taken.contains(job.number) || (in_memory && keeps_id(*in_memory, job))) {
      rename(job);
      continue;
    }
    if (in_memory && in_memory->extended->id_from_tenant && !is_same_job(job, *in_memory))
      storage_.memory_jobs().rename(*in_memory, replacement_id(turn, *in_memory));
    Job*& holder = holders.try_emplace(job.id, &job).first->second;
    if (holder != &job && !is_same_job(job, *holder))
      rename(keeps_id(*holder, job) ? job : *std::exchange(holder, &job));
  }
}

JobId JobImporter::replacement_id(Turn& turn, const Job& job) {
  const JobId id = storage_.numbers().id_of(storage_.numbers().take(turn, Numbering::kJobs));
  const std::string& credential = job.adder.names->credential;
  turn.note(LogCode::warning("job.id_replaced"),
            "two different jobs have the ID " + job.id.hex() + ", so the job at " +
                shown(job.topic) +
                (credential.empty() ? "" : " from the credential " + shown(credential)) +
                " gets the ID " + id.hex() + "; give each job its own ID");
  return id;
}

// Nothing in here may let the journal cut its batch.
void JobImporter::receive(Turn& turn, TransferBatch transfer, const WriteBatch& extra_rows) {
  storage_.journal().attach(extra_rows);
  for (Job& root : transfer.duplicate_roots) {
    storage_.workflows().facts().mark_transfer(turn, root, transfer.label.from);
    storage_.workflows().on_duplicate(turn, root);
  }
  for (Job& job : transfer.jobs) import_job(turn, std::move(job), transfer);
  if (transfer.label.purpose == TransferLabel::Purpose::kFinished)
    storage_.journal().segments().sort_history();
  WorkerNames& names = storage_.journal().worker_names();
  for (const TransferredWorker& worker : transfer.label.workers) {
    // A full table keeps its own names.
    const auto stays = [&](const NodeId& node) { return node != worker.node; };
    if (names.find(worker.node).empty()) names.remember(worker.node, worker.name, stays);
  }
  // Only the keys of a queue's previous home replace the keys of this owner. The target of an
  // undone move was never the home.
  const bool of_home =
      transfer.label.purpose == TransferLabel::Purpose::kMove && transfer.undo_rank == 0;
  UniqueKeys& keys = storage_.unique_keys();
  for (const auto& key : transfer.label.keys) {
    const auto here = keys.find(key.name, turn);
    // A job that only awaits the receipt of its transfer would take its key along.
    const bool has_job = here && here->id == key.holder && here->outlasts_window &&
                         !waiting_.outgoing().contains(here->number);
    if (here && (!of_home || has_job)) {
      if (key.is_asked_for) keys.mark_as_asked_for(turn, key.name);
      continue;
    }
    keys.hold(turn, key.name,
              {key.holder,
               storage_.numbers().take(turn, Numbering::kJobs),
               Level::kDisk,
               storage_.time(turn) + key.left,
               transfer.label.queue,
               {},
               key.is_asked_for});
  }
  storage_.journal().flush(turn);
}

void JobImporter::import_job(Turn& turn, Job job, const TransferBatch& transfer) {
  const TransferLabel& label = transfer.label;
  const bool keyless = std::ranges::binary_search(label.keyless, job.number);
  const bool held_at_home = !keyless && was_at_home(job, transfer);
  // Only the sender knows whether the job has started: a job that was handed back shows no trace.
  const bool freed_key = keyless && job.extras->unique_until == UniqueUntil::kStarted;
  job.number = storage_.numbers().take(turn, Numbering::kJobs);
  storage_.arrivals().on_arrival(job.number);
  storage_.workflows().facts().mark_transfer(turn, job, label.from);
  job.foreign_id = true;
  job.erred = false;
  if (job.adder.node.is_zero()) job.adder.node = label.from;
  if (job.adder.node == storage_.self()) job.adder.node = {};
  const StoreTime finished = storage_.time(turn) - job.stamp;
  if (job.stamp != StoreTime{}) job.stamp += storage_.time(turn);
  if (!job.before_due(turn.wall, storage_.time(turn))) job.due.reset();
  if (job.notes) storage_.journal().put_notes(job);
  storage_.journal().segments().arrived(job.id);
  if (job.extended) job.extended.edit().travel = {};
  if (job.extended) job.extended.edit().lapsed = {};  // Its token was another owner's.
  if (is_terminal(job.state)) {  // The job's first owner has reported the end already.
    if (job.in_workflow()) storage_.workflows().on_added(job);
    const History& history = storage_.journal().segments().history();
    return add_finished(turn, job, std::max(finished, history.earliest_stamp(job)));
  }
  // A parent waits again, until the outcomes of its parts have followed it.
  if (job.wait) job.wait.edit() = job.wait->renewed();
  // A missed deadline is a failure with hooks, which only the deadline's timer raises.
  const bool fails_by_timer =
      job.in_workflow() && job.link->key.is_zero() && !job.extended->ends_as &&
      storage_.workflows().facts().cause_of_stop(turn, job) == FactKind::kDeadline;
  if (!fails_by_timer && finisher_.mark_if_stopped(turn, job) && !finisher_.outlasts_parts(job)) {
    const auto state = std::exchange(job.extended.edit().ends_as, {}).value_or(JobState::kStopped);
    return finish_on_arrival(turn, job, state, why_ended(state, job));
  }
  if (!storage_.workflows().facts().covering(job).empty()) storage_.workflows().on_accepted(job);
  if (!freed_key && !take_key(turn, job, label.purpose, held_at_home)) return;
  Lane& lane = queues_.admit(job.lane_name());
  const bool ahead = goes_ahead(job, lane, transfer);
  if (ahead || job.extended) job.extended.edit().ahead = ahead;
  if (ahead) job.extended.edit().travel.rank = transfer.undo_rank;
  if (job.due && job.pauses()) queues_.pause(lane);
  waiting_.timers().watch_expiry(turn, job, true);
  admission_.insert(turn, std::move(job), lane);
}

void JobImporter::add_finished(Turn& turn, Job& job, StoreTime stamp) {
  job.stamp = stamp;
  storage_.caller_ids().added(job.id);
  storage_.journal().add(turn, job);
  finisher_.failed_keys().on_finished(turn, job);
}

// Returns false if the job was dropped, because another job of its cluster queue holds its key. In
// other queues both jobs stay. A job that held the key at the last home may have run there, so it
// takes the key from a job that was added here.
bool JobImporter::take_key(Turn& turn, Job& job, TransferLabel::Purpose purpose,
                           bool held_at_home) {
  if (job.extras->unique.empty()) return true;
  const auto held_for = key_is_held_for(job, turn.wall);
  UniqueKeys& keys = storage_.unique_keys();
  const auto name = UniqueKeys::name_of(job.topic, job.extras->unique);
  const auto holder = keys.find(name, turn);
  if (holder && holder->predecessor == job.id) return true;
  if (holder && holder->id != job.id && !can_repeat(job, *holder, turn.wall)) return true;
  const bool inherits = holder && UniqueKeys::passes_on(*holder, job.params);
  const bool is_asked_for = purpose == TransferLabel::Purpose::kBequest &&
                            job.extras->unique_for != Millis{} &&
                            job.extras->unique_after == UniqueAfter::kSuccess;
  // A root that waits has not run itself, but its parts may have run since a home accepted it.
  const bool is_further_on = holder && job.waits() && !job.extended->awaits_root &&
                             storage_.workflows().unaccepted_roots().contains(holder->number);
  const bool outranks =
      (held_at_home || is_further_on) && job.extras->unique_until != UniqueUntil::kStarted;
  if (!holder || holder->id == job.id || holder->id == job.extras->retry_of || outranks ||
      inherits || waiting_.outgoing().may_have_started(*holder, *job.extras)) {
    const bool has_window = held_for != Millis::max() && held_for != Millis{};
    const auto until = has_window ? storage_.time(turn) + held_for : StoreTime::max();
    keys.hold(turn, name,
              {job.id, job.number, job.level, until, job.extras->queue,
               inherits ? holder->id : JobId{}, is_asked_for, has_window});
    return true;
  }
  const QueueSpec& queue = queues_.table()->of(job.topic, job.extras->queue);
  if (!queue.cluster) {
    if (is_asked_for) keys.mark_as_asked_for(turn, name);
    return true;
  }
  storage_.workflows().on_duplicate(turn, job);
  finish_on_arrival(turn, job, JobState::kDropped, why_key_is_taken(holder->id));
  return false;
}

void JobImporter::finish_on_arrival(Turn& turn, Job& job, JobState state, std::string why) {
  const QueueSpec& queue = queues_.table()->of(job.topic, job.extras->queue);
  if (job.in_workflow()) storage_.workflows().on_added(job);
  if (job.in_workflow() && job.deliveries == 0) job.extended.edit().unreached_start = job.due;
  job.state = state;
  job.error = std::move(why);
  job.finished = turn.wall;
  job.due.reset();
  if (queue.name != kDefaultQueue) job.extended.edit().ended_in = queue.name;
  if (job.wait) job.wait.edit().waits = false;
  if (job.in_workflow()) storage_.workflows().on_finished(turn, job);
  add_finished(turn, job, storage_.journal().segments().next_stamp(storage_.time(turn)));
  if (!job.extended->moved) finisher_.report(turn, job);
}

}  // namespace headrace::job
