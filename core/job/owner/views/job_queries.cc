#include "core/job/owner/views/job_queries.h"

#include <algorithm>

namespace headrace::job {
namespace {

// Both lists are in the order of `filter`. If a list was cut short, the result ends there too.
void merge_found(FoundJobs& found, FoundJobs more, const Filter& filter) {
  const auto before = [&](const JobInfo& a, const JobInfo& b) {
    return filter.given().newest ? a.number > b.number : a.number < b.number;
  };
  const auto cut = [&](FoundJobs& list, const FoundJobs& by) {
    if (!by.cut || by.jobs.empty()) return;
    list.jobs.erase(std::upper_bound(list.jobs.begin(), list.jobs.end(), by.jobs.back(), before),
                    list.jobs.end());
  };
  const bool ends_first = found.cut && (!more.cut || before(found.jobs.back(), more.jobs.back()));
  ends_first ? cut(more, found) : cut(found, more);
  auto& jobs = found.jobs;
  const auto middle = jobs.insert(jobs.end(), std::move_iterator(more.jobs.begin()),
                                  std::move_iterator(more.jobs.end()));
  std::inplace_merge(jobs.begin(), middle, jobs.end(), before);
  jobs.resize(std::min(jobs.size(), filter.given().limit));
  found.count = filter.counts() ? found.count + more.count : jobs.size();
  found.cut |= more.cut;
}

}  // namespace

void JobQueries::look(Turn& turn, const JobId& id, Seen seen, Look how, std::uint64_t result_bytes,
                      std::function<bool()> wanted) {
  if (const auto job = storage_.find_memory_job(id))
    return seen(complete(to_info(*job, storage_.viewpoint(turn)), *job, how));
  auto read = [this, id, how, seen = std::move(seen)](Turn& later, Result<Lookups::Found> found) {
    if (!found) return seen(fail(found.error()));
    if (found->info && (how == Look::kAwaited ? !found->job->extended->removed
                                              : storage_.is_retained(later, *found->job)))
      return seen(complete(std::move(*found->info), *found->job, how));
    auto known = found->job ? found->job->number : storage_.numbers().number_in(id);
    if (known == 0) known = storage_.memory_jobs().number_of(id);
    seen(fail(storage_.why_gone(id, known)));
  };
  const auto number = storage_.numbers().number_in(id);
  storage_.lookups().ask({Lookups::Depth::kInfo, number, id, how == Look::kWithPayload,
                          result_bytes, std::move(wanted)},
                         std::move(read));
}

JobInfo JobQueries::complete(JobInfo info, const Job& job, Look how) const {
  if (how == Look::kWithPayload && job.payload.size() == job.payload_bytes)
    info.payload = job.payload;
  statistics_.explain(info, job);
  name_workers(info);
  return info;
}

// The active jobs in any order, if the search needs them in order to skip the waiting jobs.
std::vector<std::uint64_t> JobQueries::active_for(const Filter& filter) const {
  std::vector<std::uint64_t> numbers;
  if (!filter.takes_unfinished() || filter.takes_waiting()) return numbers;
  for (const auto& [number, active] : active_.all()) numbers.push_back(number);
  return numbers;
}

void JobQueries::find(Turn& turn, Search search) {
  search.done = [this, filter = search.filter, end = storage_.next_number(),
                 done = std::move(search.done)](Turn& later, Result<FoundJobs> found) {
    if (found) {
      const auto view = storage_.viewpoint(later);
      if (!filter.query().only_open_parents)
        merge_found(*found, storage_.memory_jobs().list(filter, view, active_for(filter)), filter);
      found->end = end;
      // Any job from before the owner's start may have arrived and left.
      found->passed_below = std::max(storage_.arrivals().passed_below(), storage_.numbers().view()
                                                                             << Numbering::kBits);
      if (filter.query().detail == JobQuery::Detail::kAll) {
        statistics_.explain(found->jobs);
        for (JobInfo& job : found->jobs) name_workers(job);
      }
    }
    done(later, std::move(found));
  };
  for (const auto number : active_for(search.filter))
    search.active_segments.insert(segment_of(number));
  if (search.filter.query().only_open_parents) search.only = storage_.workflows().open_parents();
  job::search(turn, storage_.journal().segments(), storage_.viewpoint(turn), std::move(search));
}

std::vector<JobInfo> JobQueries::find_in_memory(const Now& now, const JobFilter& filter) const {
  const auto valid = Filter::make(filter, {JobQuery::Detail::kBrief});
  if (!valid) return {};
  return storage_.memory_jobs().list(*valid, storage_.viewpoint(now), active_for(*valid)).jobs;
}

bool JobQueries::surely_runs(const JobId& id) const {
  const ActiveJob* active = active_.find(storage_.numbers().number_in(id));
  return active != nullptr && active->job->id == id;
}

bool JobQueries::is_dispatched_to(std::uint64_t number, const NodeId& node) const {
  const ActiveJob* active = active_.find(number);
  return active != nullptr && active->job->dispatch->consumer == node;
}

void JobQueries::name_workers(JobInfo& info) const {
  if (info.worker.empty() && info.consumer) info.worker = worker_names().find(*info.consumer);
  for (JobDelivery& delivery : info.delivery_log) {
    if (delivery.worker.empty()) delivery.worker = worker_names().find(delivery.node);
  }
}

}  // namespace headrace::job
