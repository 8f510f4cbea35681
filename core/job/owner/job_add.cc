// Taking jobs in. Whether an id has its job already is known from:
//
//   made here, in this view       its number; the store tells whether it is meant the same
//   made here before              the store: its add may have been lost, and then it counts as a caller's
//   a caller's, of level memory   MemoryJobs
//   a caller's otherwise          the store, if the add may be a repeat (CallerIds) and the id may be old (IdSeries)
//
// A job that has moved to another owner is in the store as a tombstone (core/job_store/tombstones.h).
#include <algorithm>
#include <unordered_map>

#include "core/base/check.h"
#include "core/job/owner/job_owner.h"

namespace headrace::job {
namespace {

// What a job is to its caller: an id that comes again with something else was not meant to be the same job.
struct Meant {
  std::string_view topic;
  BytesView params;
  std::uint64_t payload_bytes = 0;
  bool operator==(const Meant&) const = default;
};

Meant meant(const NewJob& job) { return {job.topic, job.params, job.payload.size()}; }
Meant meant(const Job& job) { return {job.topic, job.params, job.payload_bytes}; }

Result<void> check_same(const NewJob& job, const Meant& known) {
  if (meant(job) == known) return {};
  // The message does not name the other job's topic, which the caller may not be allowed to see.
  return fail(Code::kInvalid, "the id " + job.id->hex() +
                                  " belongs to a job whose topic, parameters or payload differ from "
                                  "this job's: give each job its own id");
}

Result<void> check_same(const NewJob& job, const Job& stored) {
  if (!stored.purged) return check_same(job, meant(stored));
  if (!has_moved_away(stored) || fingerprint(job.topic, job.params, job.payload.size()) == fingerprint(stored)) return {};
  return fail(Code::kInvalid, "the id " + job.id->hex() +
                                  " belongs to a job that has moved to another node and whose topic, "
                                  "parameters or payload differ from this job's: give each job its own id");
}

// `reserved`: the room that is kept free for the jobs of other nodes.
Result<void> takes_more(const Queue& queue, std::uint64_t length, std::uint64_t jobs, std::uint64_t reserved) {
  const QueueSpec& spec = queue.spec;
  if (spec.draining)
    return fail(Code::kFull,
                "queue " + spec.name + " is being drained and accepts no jobs until it is resumed");
  if (spec.drop_oldest || length + jobs + reserved <= spec.max_length) return {};
  const auto others =
      reserved == 0 ? "" : ", and " + std::to_string(reserved) + " places are reserved for jobs of another node";
  return fail(Code::kFull, "queue " + spec.name + " has no room for " + std::to_string(jobs) +
                               (jobs == 1 ? " more job" : " more jobs") + ": its length is " +
                               std::to_string(length) + " and its max_length is " +
                               std::to_string(spec.max_length) + others +
                               (jobs > spec.max_length ? "; add fewer jobs at once"
                                                       : "; try again when waiting jobs have started") +
                               ", or raise max_length");
}

// A task's queue that has been removed does not make the add fail.
void apply_task(NewJob& job, const QueueTable& table) {
  const TaskOptions* task = table.tasks().find(job.topic, job.extras->tags);
  if (task == nullptr) return;
  if (job.extras->queue.empty() && table.find(task->queue) != nullptr) job.extras.edit().queue = task->queue;
  if (task->priority && !job.has_own_priority()) {
    job.priority = *task->priority;
    job.fixed_priority = true;
  }
}

void set_times(Job& job, WallTime now, StoreTime time) {
  const JobExtras& extras = *job.extras;
  if (extras.delay != Millis{}) {
    job.due = now + extras.delay;
    job.stamp = time + extras.delay;
  }
  if (extras.expires || extras.expires_in != Millis{})
    job.extended.edit().expires = extras.expires.value_or(now + extras.expires_in);
}

}  // namespace

struct JobOwner::Adding : Add {
  Admitted added;
  bool look = false;
  std::uint64_t line = 0;
  std::vector<std::size_t> sought{};     // in the store
  std::optional<std::uint64_t> began{};  // that, by CallerIds
  Result<void> good{};
};

Result<void> JobOwner::Add::refuse(std::size_t job, Error why) {
  if (!joined) return fail(std::move(why));
  refused.emplace(job, std::move(why));
  return {};
}

void JobOwner::add(Turn& turn, std::vector<NewJob> jobs, bool look, Admitted added, Origin from, Beside beside) {
  Adding add{{std::move(jobs), from.adder, 0, std::move(beside)}, std::move(added), look, from.line};
  begin_add(turn, add);
}

void JobOwner::add_joined(Turn& turn, std::vector<NewJob> jobs, bool look, Admitted added, Origin from) {
  Adding add{{.jobs = std::move(jobs), .by = from.adder, .joined = true}, std::move(added), look, from.line};
  begin_add(turn, add);
}

// An add must not overtake the earlier adds of its caller that are being looked up, so it waits in their line.
void JobOwner::begin_add(Turn& turn, Adding& add) {
  HEADRACE_CHECK(!add.jobs.empty());
  choose_sought(turn, add);
  if (add.sought.empty() && !add_lines_.contains(add.line)) return answer_add(turn, add);
  const auto waiting = std::make_shared<Adding>(std::move(add));
  add_lines_[waiting->line].push_back(waiting);
  if (!waiting->sought.empty()) look_up(waiting);
}

void JobOwner::choose_sought(Turn& turn, Adding& add) {
  for (std::size_t i = 0; i < add.jobs.size(); ++i) {
    const auto& id = add.jobs[i].id;
    if (!id) continue;
    const bool made_here = journal_.numbers().number_in(*id) != 0;
    if (made_here || (!ids_.series().is_new(*id) && (add.look || ids_.may_be_recent(*id)))) add.sought.push_back(i);
  }
  if (!add.sought.empty() && continues_series(add)) ids_.series().follow(turn, *add.jobs.front().id);
}

// Whether the caller seems to number its jobs. Random ids are not worth the read of a series.
bool JobOwner::continues_series(const Add& add) const {
  const auto& id = add.jobs.front().id;
  if (!id) return false;
  if (add.jobs.size() > 1 && add.jobs[1].id) return add.jobs[1].id->high() == id->high();
  return ids_.may_be_recent(JobId::from_halves(id->high(), id->low() - 1));
}

void JobOwner::look_up(const std::shared_ptr<Adding>& add) {
  add->began = ids_.now();
  for (const auto& job : add->jobs) {
    if (job.id) ids_.begin_lookup(*job.id);
  }
  for (const auto i : add->sought) {
    const JobId& id = *add->jobs[i].id;
    lookups_.ask({Lookups::Depth::kContents, journal_.numbers().number_in(id), id},
                 [this, add, i](Turn& turn, const Result<Lookups::Found>& found) {
                   if (!found) add->good = add->refuse(i, found.error());
                   if (add->good && found && found->job) {
                     add->known.insert(i);
                     if (auto same = check_same(add->jobs[i], *found->job); !same)
                       add->good = add->refuse(i, same.error());
                   }
                   if (i != add->sought.back()) return;
                   add->sought.clear();
                   advance_line(turn, add->line);
                 });
  }
}

// Answers the adds at the front of a line, up to the first one that waits for the store.
void JobOwner::advance_line(Turn& turn, std::uint64_t line) {
  for (auto at = add_lines_.find(line); at != add_lines_.end(); at = add_lines_.find(line)) {
    const auto add = at->second.front();
    if (!add->sought.empty()) return;
    // Its IDs may have been added while it waited.
    add->began ? end_lookups(*add) : choose_sought(turn, *add);
    if (!add->sought.empty()) return look_up(add);
    at->second.pop_front();
    if (at->second.empty()) add_lines_.erase(at);
    add->good ? answer_add(turn, *add) : add->added(fail(add->good.error()));
  }
}

void JobOwner::end_lookups(Adding& add) {
  for (std::size_t i = 0; i < add.jobs.size(); ++i) {
    const auto& id = add.jobs[i].id;
    if (id && ids_.end_lookup(*id, *add.began) && add.good && !add.known.contains(i)) add.sought.push_back(i);
  }
}

// What memory knows of its ids.
Result<void> JobOwner::sort_out(Add& add) const {
  if (std::ranges::none_of(add.jobs, [](const NewJob& job) { return job.id.has_value(); })) return {};
  const bool ascend = std::ranges::adjacent_find(add.jobs, std::greater_equal{}, &NewJob::id) == add.jobs.end();
  std::unordered_map<JobId, const NewJob*> before;
  for (std::size_t i = 0; i < add.jobs.size(); ++i) {
    const NewJob& job = add.jobs[i];
    if (job.id) {
      const NewJob* first = ascend ? &job : before.emplace(*job.id, &job).first->second;
      const auto here = find_memory_job(*job.id);
      auto same = here || first != &job ? check_same(job, here ? meant(*here) : meant(*first)) : Result<void>{};
      // The first job with the id may yet be refused, so the second one cannot count as its repeat.
      if (add.joined && first != &job) same = fail(Code::kInvalid, "a joined add has the id " + job.id->hex() + " twice");
      if (!same) same = add.refuse(i, same.error());
      if (!same) return same;
      const auto& numbers = journal_.numbers();
      if (first != &job || memory_jobs_.number_of(*job.id) != 0 || numbers.of_this_view(numbers.number_in(*job.id))) {
        add.known.insert(i);
      }
    }
  }
  return {};
}

// Elsewhere: who adds again may have changed something since, which a run is to see.
bool JobOwner::may_have_started(const UniqueKeys::Holder& holder, const JobExtras& next) const {
  return next.unique_until == UniqueUntil::kStarted && sent_.contains(holder.number);
}

// A job that ends leaves its key to one that it adds.
const UniqueKeys::Holder* JobOwner::holder_of(const Now& now, const NewJob& job, const Add& add) const {
  if (job.extras->unique.empty()) return nullptr;
  const auto* holder = unique_.find(UniqueKeys::name_of(job.topic, job.extras->unique), now);
  if (holder == nullptr || may_have_started(*holder, *job.extras)) return nullptr;
  return holder->number == add.parent && holder->until == StoreTime::max() ? nullptr : holder;
}

// For those that will be new; they get the queues of their tasks, and the priorities of their tasks or queues.
Result<void> JobOwner::check_room(const Now& now, Add& add) {
  const QueueTable& table = *queues_.table();
  struct Demand {
    std::size_t unstored = 0, bytes = 0, key_bytes = 0;
  } demand;
  std::set<std::string> keys;
  std::map<const QueueSpec*, std::uint64_t> more;
  const auto has_room = [this](const Demand& all) {
    return unique_.has_room(all.key_bytes).and_then([&] { return memory_jobs_.has_room(all.unstored, all.bytes); });
  };
  // Counts the job only if it is accepted.
  const auto count = [&](NewJob& job) -> Result<void> {
    apply_task(job, table);
    const JobExtras& extras = *job.extras;
    Demand next = demand;
    std::string key;
    if (!extras.unique.empty()) {
      key = UniqueKeys::name_of(job.topic, extras.unique);
      if (holder_of(now, job, add) != nullptr || keys.contains(key)) return {};
      next.key_bytes += UniqueKeys::bytes_of(key);
    }
    if (refusal_ && add.parent == 0) return fail(*refusal_);
    if (!extras.queue.empty() && table.find(extras.queue) == nullptr) return fail(no_such_queue(extras.queue));
    if (job.level == Level::kMemory) {
      ++next.unstored;
      next.bytes += job.params.size() + job.payload.size();
    }
    if (add.joined && (job.level == Level::kMemory || !key.empty())) {
      if (auto room = has_room(next); !room) return room;
    }
    if (table.shapes_adds()) {
      const QueueSpec& queue = table.of(job.topic, extras.queue);
      if (!job.has_own_priority()) job.priority = static_cast<std::uint8_t>(queue.priority);
      const Queue& state = queues_.of(queue);
      const auto earlier = more.contains(&queue) ? more[&queue] : 0;
      const auto reserved = claims_.reserved(now.mono, state);
      auto taken = add.joined ? takes_more(state, state.length() + earlier, 1, reserved)
                              : takes_more(state, state.length(), earlier + 1, reserved);
      if (!taken && add.parent == 0) return taken;
      ++more[&queue];
    }
    demand = next;
    if (!key.empty()) keys.insert(std::move(key));
    return {};
  };
  for (std::size_t i = 0; i < add.jobs.size(); ++i) {
    if (add.known.contains(i) || add.refused.contains(i)) continue;
    auto good = count(add.jobs[i]);
    if (!good) good = add.refuse(i, good.error());
    if (!good) return good;
  }
  for (const auto& [queue, jobs] : more) claims_.added_here(queues_.of(*queue), jobs);
  return add.joined ? Result<void>{} : has_room(demand);
}

// They are in one batch with what else is written before the journal's next cut.
Result<Added> JobOwner::admit(Turn& turn, Add add) {
  if (auto good = sort_out(add).and_then([&] { return check_room(turn, add); }); !good) return fail(good.error());
  if (add.beside) {
    const auto rows = add.beside(turn);
    if (!rows) return fail(rows.error());
    journal_.attach(*rows);
  }
  Added added{.level = weakest_level(add.jobs)};  // a repeat is told what was asked again
  added.ids.reserve(add.jobs.size());
  for (auto& job : add.jobs) {
    if (const auto refusal = add.refused.find(added.ids.size()); refusal != add.refused.end()) {
      added.refused.push_back({refusal->first, std::move(refusal->second)});
      added.ids.push_back(job.id.value_or(JobId{}));
      continue;
    }
    if (job.level != Level::kMemory) turn.batch(job.level);  // of a repeat the first add may not be on disk yet
    if (add.known.contains(added.ids.size())) {
      added.ids.push_back(*job.id);
      ++added.repeats;
    } else if (const auto* holder = holder_of(turn, job, add)) {
      added.existing.push_back(added.ids.size());
      added.ids.push_back(holder->id);
      added.level = std::max(added.level, holder->level);
    } else {
      added.ids.push_back(make_job(turn, std::move(job), add.by));
    }
  }
  return added;
}

void JobOwner::answer_add(Turn& turn, Adding& add) {
  const auto first = journal_.numbers().next(Numbering::kJobs);
  const bool alone = !add.beside;
  auto added = admit(turn, std::move(static_cast<Add&>(add)));
  const bool made = journal_.numbers().next(Numbering::kJobs) != first;
  if (made && alone && added->ids.size() == 1) single_adds_.push_back(first);
  // With nothing to write, its answer would wait for the next sync that comes anyway.
  if (added && (!added->existing.empty() || added->repeats > 0)) journal_.touch();
  journal_.cut(turn);
  add.added(std::move(added));
}

JobId JobOwner::make_job(Turn& turn, NewJob spec, AddedBy by) {
  Job job;
  job.number = journal_.numbers().take(turn, Numbering::kJobs);
  job.foreign_id = spec.id.has_value();
  const JobId id = job.id = spec.id.value_or(journal_.numbers().id_of(job.number));
  job.topic = std::move(spec.topic);
  job.adder = by;
  job.level = spec.level;
  job.priority = spec.priority;
  job.max_attempts = spec.has_own_attempts() ? spec.max_attempts : 0;
  job.added = turn.wall;
  if (spec.not_before && *spec.not_before > turn.wall) job.due = spec.not_before;
  job.params = std::move(spec.params);
  job.payload = std::move(spec.payload);
  job.payload_bytes = job.payload.size();
  if (spec.extras) {
    job.extras = std::move(spec.extras);
    set_times(job, turn.wall, journal_.time(turn));
    watch_expiry(turn, job, job.stored());
    if (!job.extras->unique.empty()) unique_.hold(turn, job);
  }
  Lane& lane = queues_.admit(job.lane_name());
  notify(turn, News::kAdded, job);
  enter(turn, std::move(job), lane);
  return id;
}

// `lane` has admitted it.
void JobOwner::enter(Turn& turn, Job&& job, Lane& lane) {
  job.lane = lane.number;
  if (job.due) {
    delay(turn, job, job.stored());
  } else if (job.extended && job.extended->ahead) {
    queues_.push_ahead(lane, place_ahead(job));
  } else {
    line_up(turn, job, lane);
  }
  if (!job.stored()) return memory_jobs_.add(std::make_shared<Job>(std::move(job)));
  if (!std::exchange(lane.stored, true)) Journal::put_lane(turn, lane.number, lane.name());
  added_in_order_ |= lane.in != nullptr;
  if (job.foreign_id) ids_.added(job.id);
  journal_.add(turn, job);
  if (!job.due && lane.queue->halted.empty() && at_hand_.worth_keeping(lane, job)) {
    at_hand_.keep(std::make_shared<Job>(std::move(job)));
  }
}

}  // namespace headrace::job
