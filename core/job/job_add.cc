// Taking jobs in. Whether an id has its job already is known from:
//
//   made here, in this view       its number; the store tells whether it is meant the same
//   made here before              the store: its add may have been lost, and then it counts as a caller's
//   a caller's, of level memory   Unstored
//   a caller's otherwise          the store, if the add may be a repeat (CallerIds)
#include <algorithm>
#include <unordered_map>

#include "core/base/check.h"
#include "core/job/job_owner.h"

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
  return fail(Code::kInvalid, "the id " + job.id->hex() + " belongs to a job at topic '" + std::string(known.topic) +
                                  "' with another topic, other parameters or another payload: give each job an id of its own");
}

}  // namespace

struct JobOwner::Add {
  std::vector<NewJob> jobs;
  Added added;
  std::set<std::size_t> known{};      // which of them are there already
  std::vector<std::size_t> sought{};  // in the store
  std::uint64_t began = 0;            // that, by CallerIds
  Result<void> good{};
};

void JobOwner::add(Turn& turn, std::vector<NewJob> jobs, bool look, Added added) {
  HEADRACE_CHECK(!jobs.empty());
  Add add{std::move(jobs), std::move(added)};
  for (std::size_t i = 0; i < add.jobs.size(); ++i) {
    const auto& id = add.jobs[i].id;
    if (id && (look || journal_.numbers().number_in(*id) != 0 || ids_.may_be_recent(*id))) add.sought.push_back(i);
  }
  if (add.sought.empty()) return admit(turn, add);
  look_up(std::make_shared<Add>(std::move(add)));
}

void JobOwner::look_up(const std::shared_ptr<Add>& add) {
  add->began = ids_.now();
  for (const auto& job : add->jobs) {
    if (job.id) ids_.begin_lookup(*job.id);
  }
  for (const auto i : add->sought) {
    const JobId& id = *add->jobs[i].id;
    lookups_.ask({Lookups::Depth::kContents, journal_.numbers().number_in(id), id},
                 [this, add, i](Turn& turn, const Result<Lookups::Found>& found) {
                   if (!found) add->good = fail(found.error());
                   if (add->good && found->job) {
                     add->known.insert(i);
                     if (!found->job->purged) add->good = check_same(add->jobs[i], meant(*found->job));
                   }
                   if (i == add->sought.back()) looked_up(turn, add);
                 });
  }
}

void JobOwner::looked_up(Turn& turn, const std::shared_ptr<Add>& add) {
  add->sought.clear();
  for (std::size_t i = 0; i < add->jobs.size(); ++i) {
    const auto& id = add->jobs[i].id;
    if (id && ids_.end_lookup(*id, add->began) && !add->known.contains(i)) add->sought.push_back(i);
  }
  if (!add->good) return add->added(fail(add->good.error()), Level::kMemory);
  add->sought.empty() ? admit(turn, *add) : look_up(add);
}

// What memory knows of its ids, and whether there is room for the others.
Result<void> JobOwner::sort_out(Add& add) const {
  std::unordered_map<JobId, const NewJob*> before;
  std::size_t unstored = 0, bytes = 0;
  for (std::size_t i = 0; i < add.jobs.size(); ++i) {
    const NewJob& job = add.jobs[i];
    if (job.id) {
      const NewJob* first = add.jobs.size() > 1 ? before.emplace(*job.id, &job).first->second : &job;
      const auto here = find_unstored(*job.id);
      if (auto same = check_same(job, here ? meant(*here) : meant(*first)); !same) return same;
      const auto& numbers = journal_.numbers();
      if (first != &job || unstored_.number_of(*job.id) != 0 || numbers.of_this_view(numbers.number_in(*job.id))) {
        add.known.insert(i);
      }
    }
    if (job.level != Level::kMemory || add.known.contains(i)) continue;
    ++unstored;
    bytes += job.params.size() + job.payload.size();
  }
  if (refusal_ && add.known.size() < add.jobs.size()) return fail(*refusal_);
  return unstored_.has_room(unstored, bytes);
}

void JobOwner::admit(Turn& turn, Add& add) {
  if (auto good = sort_out(add); !good) return add.added(fail(good.error()), Level::kMemory);
  const Level level = weakest_level(add.jobs);  // a repeat is told what was asked again
  std::vector<JobId> ids;
  ids.reserve(add.jobs.size());
  for (auto& job : add.jobs) {
    if (job.level != Level::kMemory) turn.batch(job.level);  // of a repeat the first add may not be on disk yet
    ids.push_back(add.known.contains(ids.size()) ? *job.id : make_job(turn, std::move(job)));
  }
  journal_.cut(turn);
  add.added(std::move(ids), level);
}

JobId JobOwner::make_job(Turn& turn, NewJob spec) {
  Lane& lane = queues_.admit(spec.topic, spec.priority);
  Job job;
  job.number = journal_.numbers().take(turn, Numbering::kJobs);
  job.foreign_id = spec.id.has_value();
  const JobId id = job.id = spec.id.value_or(journal_.numbers().id_of(job.number));
  job.lane = lane.number;
  job.topic = std::move(spec.topic);
  job.queue = queues_.name(lane.queue);
  job.level = spec.level;
  job.priority = spec.priority;
  job.max_attempts = spec.max_attempts;
  job.added = turn.wall;
  if (spec.not_before && *spec.not_before > turn.wall) job.due = spec.not_before;
  job.params = std::move(spec.params);
  job.payload = std::move(spec.payload);
  job.payload_bytes = job.payload.size();
  job.due ? delay(turn, job, job.stored()) : queues_.push(lane, {job.number, job.number});
  if (!job.stored()) {
    unstored_.add(std::make_shared<Job>(std::move(job)));
    return id;
  }
  if (!std::exchange(lane.stored, true)) Journal::put_lane(turn, lane.number, lane.topic, lane.priority);
  if (job.foreign_id) ids_.added(id);
  journal_.add(turn, job);
  if (!job.due && at_hand_.worth_keeping(lane, job)) at_hand_.keep(std::make_shared<Job>(std::move(job)));
  return id;
}

}  // namespace headrace::job
