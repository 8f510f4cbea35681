#include "core/job/owner/lifecycle/job_admission.h"

#include <algorithm>
#include <span>

#include "core/base/check.h"
#include "core/base/words.h"
#include "core/call/job/task_params.h"
#include "core/job/owner/lifecycle/repeat_checks.h"
#include "core/job/owner/lifecycle/room_checks.h"
#include "core/job/owner/lifecycle/task_keys.h"

namespace headrace::job {
namespace {

Result<void> has_memory_for(JobStorage& storage, std::size_t jobs, std::size_t bytes,
                            std::size_t key_bytes) {
  if (auto room = storage.unique_keys().has_room(key_bytes); !room) return room;
  return storage.memory_jobs().has_room(jobs, bytes);
}

void set_times(Job& job, WallTime now, StoreTime time) {
  const JobExtras& extras = *job.extras;
  if (extras.delay != Millis{} && job.due < now + extras.delay) {
    job.due = now + extras.delay;
    job.stamp = time + extras.delay;
  }
  if (extras.expires || extras.expires_in != Millis{})
    job.extended.edit().expires = extras.expires.value_or(now + extras.expires_in);
}

}  // namespace

// What the accepted jobs of one add need so far.
struct JobAdmission::Demand {
  std::size_t memory_jobs = 0, bytes = 0, key_bytes = 0;
  std::uint64_t disk_bytes = 0;
  std::set<std::string> keys;
  std::map<const QueueSpec*, std::uint64_t> by_queue;
};

void JobAdmission::add(Turn& turn, std::vector<NewJob> jobs, bool may_repeat, Admitted done,
                       const Origin& from, ExtraRows extra_rows) {
  Pending add{{std::move(jobs), from.adder, 0, std::move(extra_rows)}, std::move(done), from.line};
  add.may_repeat = may_repeat;
  add.label = from.label;
  add.place = from.place;
  begin(turn, add);
}

void JobAdmission::add_joined(Turn& turn, std::vector<NewJob> jobs, bool may_repeat, Admitted done,
                              const Origin& from) {
  Pending add{{std::move(jobs), from.adder}, std::move(done), from.line};
  add.may_repeat = may_repeat;
  add.joined = true;
  add.label = from.label;
  begin(turn, add);
}

void JobAdmission::begin(Turn& turn, Pending& add) {
  HEADRACE_CHECK(!add.jobs.empty());
  add.arrived = turn.mono;
  apply_task_keys(add, queues_.table()->tasks());
  choose_lookups(turn, add);
  // Schedules have the line 0. Their owners agree in another way on the job of a due time.
  if (inquire_) add.inquiry = inquire_(add.jobs, add.may_repeat && add.line != 0);
  if (add.inquiry)
    add.inquiry->on_answered = [this, line = add.line](Turn& later) { advance_line(later, line); };
  const bool is_next = add.to_look_up.empty() && !add.inquiry && !lines_.contains(add.line);
  if (is_next && !must_stage(add)) return answer(turn, add);
  const auto waiting = std::make_shared<Pending>(std::move(add));
  auto& line = lines_[waiting->line];
  const auto place = std::exchange(waiting->place, 0);
  line.insert(place == 0 ? line.end() : std::ranges::find(line, place, &Pending::place), waiting);
  if (is_next) return stage(waiting);
  if (!waiting->to_look_up.empty()) look_up(waiting);
}

void JobAdmission::reserve_place(const Origin& from) {
  Pending& place = *lines_[from.line].emplace_back(std::make_shared<Pending>());
  place.place = from.place;
  place.is_held = true;
  ++places_;
}

void JobAdmission::release_place(Turn& turn, const Origin& from) {
  auto& line = lines_.at(from.line);
  line.erase(std::ranges::find(line, from.place, &Pending::place));
  --places_;
  if (line.empty()) lines_.erase(from.line);
  advance_line(turn, from.line);
}

void JobAdmission::after_waiting_adds(const Origin& from, std::function<void()> next) {
  Pending& without_jobs = *lines_.at(from.line).emplace_back(std::make_shared<Pending>());
  without_jobs.done = [next = std::move(next)](const Result<Added>&) { next(); };
}

void JobAdmission::stage(const std::shared_ptr<Pending>& add) {
  add->is_held = true;
  const auto is_good = [this, add](const Now& later) {
    return check(later, *add) && add->is_all_new;
  };
  const auto end = [this, add](Turn& turn, bool lost_an_id) {
    add->is_held = false;
    for (std::size_t i = 0; lost_an_id && i < add->jobs.size(); ++i) {
      if (add->jobs[i].id) add->to_look_up.push_back(i);
    }
    if (lost_an_id) return look_up(add);
    answer_first(turn, add->line);
    // Even freeing many thousand jobs would hold up the loop.
    turn.search(
        [jobs = std::make_shared<std::vector<NewJob>>(std::move(add->jobs))](const Snapshot&) {
          *jobs = std::vector<NewJob>();
          return Continuation([](Turn&) {});
        },
        Turn::Sees::kWhatIsThere);
    advance_line(turn, add->line);
  };
  stager_.begin(*add, {is_good, end});
}

void JobAdmission::choose_lookups(Turn& turn, Pending& add) {
  CallerIds& ids = storage_.caller_ids();
  for (std::size_t i = 0; i < add.jobs.size(); ++i) {
    const auto& id = add.jobs[i].id;
    if (!id) continue;
    const bool made_here = storage_.numbers().number_in(*id) != 0;
    if (made_here || (!ids.series().is_new(*id) && (add.may_repeat || ids.may_be_recent(*id))))
      add.to_look_up.push_back(i);
  }
  if (!add.to_look_up.empty() && continues_series(add))
    ids.series().follow(turn, *add.jobs.front().id);
}

// Whether the caller seems to number its jobs. Random IDs are not worth the read of a series.
bool JobAdmission::continues_series(const AddRequest& add) const {
  const auto& id = add.jobs.front().id;
  if (!id) return false;
  if (add.jobs.size() > 1 && add.jobs[1].id) return add.jobs[1].id->high() == id->high();
  return storage_.caller_ids().may_be_recent(JobId::from_halves(id->high(), id->low() - 1));
}

void JobAdmission::look_up(const std::shared_ptr<Pending>& add) {
  add->began = storage_.caller_ids().now();
  for (const auto& job : add->jobs) {
    if (job.id) storage_.caller_ids().begin_lookup(*job.id);
  }
  for (const auto i : add->to_look_up) {
    const auto read = [this, add, i](Turn& turn, const Result<Lookups::Found>& found) {
      if (!found) add->good = add->refuse(i, found.error());
      if (add->good && found && found->job) {
        add->known.insert(i);
        if (auto same = check_repeat(add->jobs[i], *found->job); !same)
          add->good = add->refuse(i, same.error());
      }
      if (i != add->to_look_up.back()) return;
      add->to_look_up.clear();
      advance_line(turn, add->line);
    };
    // The stored job has no digest if its first add had no ID.
    const NewJob& job = add->jobs[i];
    storage_.look_up(*job.id, read,
                     !job.extras->content_digest.empty() && job.payload.size() > kPayloadInRow);
  }
}

// Answers the adds at the front of a line, up to the first one that must wait.
void JobAdmission::advance_line(Turn& turn, std::uint64_t line) {
  for (auto at = lines_.find(line); at != lines_.end(); at = lines_.find(line)) {
    const auto add = at->second.front();
    if (add->is_held || !add->to_look_up.empty() || (add->inquiry && add->inquiry->open > 0))
      return;
    if (add->inquiry && add->good) add->good = note_repeats_elsewhere(*add);
    // Its IDs may have been added while it waited.
    add->began ? end_lookups(*add) : choose_lookups(turn, *add);
    if (!add->to_look_up.empty()) return look_up(add);
    if (add->good && must_stage(*add)) return stage(add);
    answer_first(turn, line);
  }
}

void JobAdmission::answer_first(Turn& turn, std::uint64_t line) {
  const auto at = lines_.find(line);
  const auto add = std::move(at->second.front());
  at->second.pop_front();
  if (at->second.empty()) lines_.erase(at);
  if (add->jobs.empty()) return add->done(Added{});
  add->good ? answer(turn, *add) : add->done(fail(add->good.error()));
}

void JobAdmission::end_lookups(Pending& add) {
  for (std::size_t i = 0; i < add.jobs.size(); ++i) {
    const auto& id = add.jobs[i].id;
    const bool added_meanwhile = id && storage_.caller_ids().end_lookup(*id, *add.began);
    if (added_meanwhile && add.good && !add.known.contains(i)) add.to_look_up.push_back(i);
  }
}

void JobAdmission::answer(Turn& turn, Pending& add) {
  const auto first = storage_.next_number();
  const bool alone = !add.extra_rows && !add.is_planned();
  auto added = admit(turn, std::move(static_cast<AddRequest&>(add)));
  const bool created = storage_.next_number() != first;
  if (created && alone && added->ids.size() == 1) sender_.on_single_add(first);
  // Without a commit in this turn, the answer would have to wait for some later sync.
  if (added && (!added->existing.empty() || !added->repeats.empty())) storage_.journal().touch();
  storage_.journal().cut(turn);
  add.done(std::move(added));
}

Result<Added> JobAdmission::admit(Turn& turn, AddRequest&& add) {
  apply_task_keys(add, queues_.table()->tasks());
  const auto demand = check(turn, add);
  if (!demand) return fail(demand.error());
  for (const auto& [queue, jobs] : demand->by_queue) claims_.added_here(queues_.of(*queue), jobs);
  if (add.extra_rows) {
    const auto rows = add.extra_rows(turn);
    if (!rows) return fail(rows.error());
    storage_.journal().attach(*rows);
  }
  Added added{.level = Level::kDisk};
  added.ids.reserve(add.jobs.size());
  WorkflowLinker linker(storage_.numbers(), storage_.workflows().facts(), add.returned_to);
  bool is_new =
      false;  // The last job that is no part. The parts of a workflow exist with their root.
  const auto staged_at = stager_.land(turn, add);
  const WallTime time = staged_at.value_or(turn.wall);
  const bool skips = staged_at && !notifier_.has_listeners();  // A listener hears of each job.
  for (std::size_t i = 0, alike = 0; i < add.jobs.size(); i += alike + 1) {
    const NewJob& job = add.jobs[i];
    alike = skips ? add.alike[i] : 0;
    added.level =
        std::max(added.level, job.level);  // A repeat reports the level that it asked for.
    if (job.step->distance > 0) {
      if (is_new) create(turn, add, i, alike, linker, time);
      continue;
    }
    is_new = false;
    if (const auto refusal = add.refused.find(i); refusal != add.refused.end()) {
      added.refused.push_back({refusal->first, std::move(refusal->second)});
      added.ids.push_back(job.id.value_or(JobId{}));
      continue;
    }
    // A repeat needs the commit too, because the first add may not be on disk yet.
    if (job.level != Level::kMemory) turn.batch(job.level);
    if (add.known.contains(i)) {
      added.repeats.push_back(added.ids.size());
      added.ids.push_back(*job.id);
    } else if (const auto holder = holder_of(turn, add, i)) {
      added.existing.push_back(added.ids.size());
      added.ids.push_back(holder->id);
      added.level = std::max(added.level, holder->level);
      continue;
    } else {
      is_new = true;
      const JobId first = added.ids.emplace_back(create(turn, add, i, alike, linker, time));
      for (std::size_t n = 1; n <= alike; ++n)
        added.ids.push_back(
            add.jobs[i + n].id.value_or(JobId::from_halves(first.high(), first.low() + n)));
    }
    if (add.joined) caller_order_.on_complete(turn, add.label_of(i));
  }
  stager_.end_landing();
  // The repeat of a duplicate creates a job if the unique key is free by then.
  if (!add.joined && added.existing.empty()) caller_order_.on_complete(turn, add.label);
  return added;
}

void JobAdmission::check_unused(std::vector<JobId> ids,
                                std::function<void(Turn&, Result<void>)> done) {
  struct Check {
    std::vector<JobId> ids;
    std::function<void(Turn&, Result<void>)> done;
    std::uint64_t began = 0;
    std::size_t answered = 0;
    Result<void> good{};

    void refuse(const JobId& id) {
      good = fail(Code::kInvalid, "the id " + id.hex() + " belongs to another job");
    }
  };
  const auto check =
      std::make_shared<Check>(Check{std::move(ids), std::move(done), storage_.caller_ids().now()});
  for (const JobId& id : check->ids) {
    storage_.caller_ids().begin_lookup(id);
    storage_.look_up(id, [this, check, id](Turn& turn, const Result<Lookups::Found>& found) {
      if (!found) check->good = fail(found.error());
      if (found && found->job) check->refuse(id);
      if (++check->answered < check->ids.size()) return;
      for (const JobId& one : check->ids) {
        if (storage_.caller_ids().end_lookup(one, check->began)) check->refuse(one);
      }
      check->done(turn, check->good);
    });
  }
}

Result<void> JobAdmission::check_workflows(AddRequest& add) const {
  bool has_steps = false, is_returned = false;
  std::size_t returned = 0;
  for (std::size_t i = 0; i < add.jobs.size(); i += add.weight(i)) {
    NewJob& job = add.jobs[i];
    if (!job.step && !job.extras) continue;
    if (job.extras->has_deadline() && job.level != Level::kMemory)
      job.step.edit();  // The job's link holds the deadline.
    has_steps |= static_cast<bool>(job.step);
    if (job.step->returned) ++returned;
    if (job.step->distance == 0) is_returned = job.step->returned;
    if (!is_returned || !add.returned_to || add.returned_to->held_keys.empty() ||
        (job.step->wait && job.step->wait->mode == PartsMode::kOnError))
      continue;
    apply_task(job, *queues_.table());
    if (std::ranges::count(add.returned_to->held_keys, caller_order_.order_of(job)) == 0) continue;
    return fail(
        Code::kInvalid,
        "the part " + job.topic +
            " could never start, because a job with key_until=done waits for it and holds its "
            "ordering key or its ordered queue; give the part another key or queue");
  }
  if (!has_steps) return {};
  if (returned != (add.returned_to ? 1U : 0U))
    return fail(Code::kInvalid, "only a handler can return a workflow, and only one");
  return {};
}

// Whether `job` is a new root that only the home of its queue can recognize as a duplicate.
bool JobAdmission::must_await_home(const AddRequest& add, const WorkflowStep& step,
                                   const Job& job) {
  const bool has_own_id = job.foreign_id && (add.may_repeat || add.parent != 0);
  if (!step.wait || step.link.copy > 0 || (!has_own_id && job.extras->unique.empty())) return false;
  const Queue& queue = queues_.of(queues_.table()->of(job.topic, job.extras->queue));
  return queue.spec.cluster && (!queue.halted.empty() || queue.version == 0);
}

// More copies than max_length could never be retried, so they need only an empty queue.
Result<void> JobAdmission::check_copies(NewJob& copy, std::uint64_t count) {
  if (refusal_) return fail(*refusal_);
  apply_task(copy, *queues_.table());
  const Queue& queue = queues_.of(queues_.table()->of(copy.topic, copy.extras->queue));
  if (copy.step->wait) return takes_more(queue, 0, 0, 0);
  return takes_more(queue, queue.limited_length(), std::min(count, queue.spec.max_length), 0);
}

// Finds the IDs that occur twice in the add, or that memory knows.
Result<void> JobAdmission::find_repeats(AddRequest& add) const {
  const bool ascend =
      std::ranges::adjacent_find(add.jobs, std::greater_equal{}, &NewJob::id) == add.jobs.end();
  const Numbering& numbers = storage_.numbers();
  std::unordered_map<JobId, const NewJob*> before;
  for (std::size_t i = 0; i < add.jobs.size(); i += add.jobs[i].id ? 1 : add.weight(i)) {
    const NewJob& job = add.jobs[i];
    if (!job.id) continue;
    const NewJob* first = ascend ? &job : before.emplace(*job.id, &job).first->second;
    const auto here = storage_.find_memory_job(*job.id);
    Result<void> same;
    if (here || first != &job)
      same = check_content(job, here ? content_of(*here) : content_of(*first));
    // The first job with the ID may yet be refused, so the second one cannot count as its repeat.
    if (add.joined && first != &job)
      same = fail(Code::kInvalid, "a joined add has the id " + job.id->hex() + " twice");
    if (!same) same = add.refuse(i, same.error());
    if (!same) return same;
    if (first != &job || storage_.memory_jobs().number_of(*job.id) != 0 ||
        numbers.of_this_view(numbers.number_in(*job.id)))
      add.known.insert(i);
  }
  return {};
}

// A job passes its unique key on to a job that it adds with its success, or that its task enqueues,
// or that is its copy from a retry.
std::optional<UniqueKeys::Holder> JobAdmission::holder_of(const Now& now, const AddRequest& add,
                                                          std::size_t index) const {
  const NewJob& job = add.jobs[index];
  if (job.extras->unique.empty()) return {};
  const auto holder =
      storage_.unique_keys().find(UniqueKeys::name_of(job.topic, job.extras->unique), now);
  if (!holder && add.inquiry) {
    const auto elsewhere = add.inquiry->matches[index].key_holder;
    if (elsewhere &&
        (job.extras->unique_for != Millis{} || !is_enqueued_by(job.params, *elsewhere)))
      return UniqueKeys::Holder{.id = *elsewhere, .level = job.level};
  }
  if (!holder || waiting_.outgoing().may_have_started(*holder, *job.extras)) return {};
  if (holder->number == add.parent && holder->until == StoreTime::max()) return {};
  if (UniqueKeys::passes_on(*holder, job.params) || job.extras->retry_of == holder->id) return {};
  return *holder;
}

bool JobAdmission::is_duplicate(const Now& now, const AddRequest& add, std::size_t index,
                                const Demand& demand) const {
  const NewJob& job = add.jobs[index];
  return !job.extras->unique.empty() &&
         (holder_of(now, add, index) ||
          demand.keys.contains(UniqueKeys::name_of(job.topic, job.extras->unique)));
}

// Changes nothing but `add`.
Result<JobAdmission::Demand> JobAdmission::check(const Now& now, AddRequest& add) {
  if (auto good = check_workflows(add).and_then([&] { return find_repeats(add); }); !good)
    return fail(good.error());
  Demand demand;
  bool is_new = false;  // As in admit().
  for (std::size_t i = 0; i < add.jobs.size(); i += add.weight(i)) {
    if (add.jobs[i].step->distance == 0)
      is_new =
          !add.known.contains(i) && !add.refused.contains(i) && !is_duplicate(now, add, i, demand);
    add.is_all_new &= is_new;
    if (!is_new) continue;
    if (!add.is_planned()) apply_task(add.jobs[i], *queues_.table());
    auto good = caller_order_.check(add.label_of(i), add.jobs[i]);
    if (const auto why = add.keyless.find(i); why != add.keyless.end()) good = fail(why->second);
    if (good) good = count_jobs(now, add, i, demand);
    if (good && !add.fits_on_disk)
      demand.disk_bytes += least_disk_bytes(std::span(add.jobs).subspan(i, add.weight(i)));
    if (good) continue;
    // kFull would make the caller try again for ever.
    if (good.error().code == Code::kFull && add.parent == 0) {
      if (auto fits = check_workflow_fits(add.jobs, i, *queues_.table()); !fits) good = fits;
    }
    if (auto refused = add.refuse(i, good.error()); !refused) return fail(refused.error());
  }
  if (add.joined) return demand;
  if (auto fits = check_disk_space(demand.disk_bytes, spare_bytes_); !fits && add.parent == 0)
    return fail(fits.error());
  add.fits_on_disk = true;
  return has_memory_for(storage_, demand.memory_jobs, demand.bytes, demand.key_bytes).map([&] {
    return std::move(demand);
  });
}

// Gives the job the priority of its queue. Counts the job and those like it, if they are accepted.
Result<void> JobAdmission::count_jobs(const Now& now, AddRequest& add, std::size_t index,
                                      Demand& demand) {
  NewJob& job = add.jobs[index];
  const QueueTable& table = *queues_.table();
  const JobExtras& extras = *job.extras;
  auto key = extras.unique.empty() ? "" : UniqueKeys::name_of(job.topic, extras.unique);
  if (refusal_ && add.parent == 0) return fail(*refusal_);
  if (names_unknown_queue(job, table) &&
      (!add.planned_with || names_unknown_queue(job, *add.planned_with)))
    return fail(no_such_queue(extras.queue));
  const bool in_memory = job.level == Level::kMemory;
  const auto memory_jobs = demand.memory_jobs + (in_memory ? 1 : 0);
  const auto bytes = demand.bytes + (in_memory ? job.params.size() + job.payload.size() : 0);
  const auto key_bytes = demand.key_bytes + (key.empty() ? 0 : UniqueKeys::bytes_of(key));
  if (add.joined && (in_memory || !key.empty())) {
    if (auto room = has_memory_for(storage_, memory_jobs, bytes, key_bytes); !room) return room;
  }
  if (table.shapes_adds()) {
    const QueueSpec& spec = table.of(job.topic, extras.queue);
    if (!job.has_own_priority()) job.priority = static_cast<std::uint8_t>(spec.priority);
    const Queue& queue = queues_.of(spec);
    const auto earlier = demand.by_queue.contains(&spec) ? demand.by_queue[&spec] : 0;
    const auto reserved = claims_.reserved(now.mono, queue);
    auto taken = add.joined ? takes_more(queue, queue.limited_length() + earlier, 1, reserved)
                            : takes_more(queue, queue.limited_length(), earlier + add.weight(index),
                                         reserved);
    const bool takes_room = !job.step->wait;
    if (!taken && add.parent == 0 && (takes_room || spec.draining)) return taken;
    if (takes_room) demand.by_queue[&spec] += add.weight(index);
  }
  demand.memory_jobs = memory_jobs;
  demand.bytes = bytes;
  demand.key_bytes = key_bytes;
  if (!key.empty()) demand.keys.insert(std::move(key));
  return {};
}

bool JobAdmission::has_room_for(const Now& now, const TransferBatch& transfer) {
  const Queue& queue = queues_.of(*queues_.table()->find(transfer.label.queue));
  const auto jobs = std::ranges::count_if(transfer.jobs, [](const Job& job) { return !job.wait; });
  return jobs == 0 || claims_.admit_transfer(now.mono, queue, transfer.label.from,
                                             static_cast<std::uint64_t>(jobs));
}

JobId JobAdmission::create(Turn& turn, AddRequest& add, std::size_t index, std::size_t alike,
                           WorkflowLinker& linker, WallTime added) {
  NewJob& spec = add.jobs[index];
  caller_order_.on_new_job(turn, add.label_of(index), spec);
  Job job = take_contents(turn, spec, add.by, storage_.numbers(), added);
  const JobId id = job.id;
  if (spec.id && add.by.names->is_tenant) job.extended.edit().id_from_tenant = true;
  if (spec.not_before && *spec.not_before > turn.wall) job.due = spec.not_before;
  if (job.extras) {
    set_times(job, turn.wall, storage_.time(turn));
    waiting_.timers().watch_expiry(turn, job, job.stored());
    if (!job.extras->unique.empty()) storage_.unique_keys().hold(turn, job);
  }
  if (spec.step) {
    if (must_await_home(add, *spec.step, job)) job.extended.edit().awaits_root = true;
    linker.link(turn, index, *spec.step, job);
  }
  Lane& lane = queues_.admit(job.lane_name());
  notifier_.notify(turn, News::kAdded, job);
  if (alike == 0) {
    insert(turn, std::move(job), lane);
  } else {
    insert(turn, Job(job), lane);
    insert_alike(turn, job, std::span(add.jobs).subspan(index + 1, alike), lane);
  }
  return id;
}

// `job` has been inserted, and stands in for each of the staged jobs after it.
void JobAdmission::insert_alike(Turn& turn, Job& job, std::span<NewJob> alike, Lane& lane) {
  job.lane = lane.number;
  const auto first = ++job.number;
  if (job.in_workflow()) storage_.workflows().on_added(job, alike.size());
  const bool goes_straight = !job.due && !lane.in;
  if (goes_straight) queues_.admit_waiting(lane, first, alike.size());
  for (NewJob& spec : alike) {
    job.number = storage_.numbers().take(turn, Numbering::kJobs);
    job.id = spec.id.value_or(storage_.numbers().id_of(job.number));
    if (job.extras || spec.extras) std::swap(job.extras, spec.extras);  // The tags may differ.
    if (job.extended) waiting_.timers().watch_expiry(turn, job, true);
    if (!goes_straight) waiting_.add(turn, job, queues_.admit(job.lane_name()));
    if (job.foreign_id) storage_.caller_ids().added(job.id);
    storage_.journal().add_alike(turn, job);
  }
}

void JobAdmission::insert(Turn& turn, Job&& job, Lane& lane) {
  job.lane = lane.number;
  waiting_.add(turn, job, lane);
  if (!job.stored()) return storage_.memory_jobs().add(std::make_shared<Job>(std::move(job)));
  if (!std::exchange(lane.stored, true)) Journal::put_lane(turn, lane.number, lane.name());
  if (lane.in) sender_.on_ordered_add();
  if (job.foreign_id) storage_.caller_ids().added(job.id);
  if (job.in_workflow()) storage_.workflows().on_added(job);
  storage_.journal().add(turn, job);
  if (!job.due && !job.waits() && lane.queue->halted.empty() &&
      waiting_.cache().worth_keeping(lane, job))
    waiting_.cache().keep(std::make_shared<Job>(std::move(job)));
}

}  // namespace headrace::job
