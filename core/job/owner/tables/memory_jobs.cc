#include "core/job/owner/tables/memory_jobs.h"

#include "core/base/invariant.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/node.h"

namespace headrace::job {
namespace {

constexpr std::size_t kEndedKept = 10'000;

std::size_t kept_bytes(const Job& ended) {
  return ended.result.size() + ended.params.size() + (ended.notes ? ended.notes->bytes() : 0);
}

}  // namespace

Result<void> MemoryJobs::has_room(std::size_t jobs, std::size_t bytes) const {
  const auto unfinished = jobs_.size() - ended_.size();
  if (unfinished + jobs <= limits::kUnstoredJobs && bytes_ + bytes <= limits::kUnstoredBytes)
    return {};
  return fail(Code::kFull, "this node has " + std::to_string(unfinished) +
                               " unfinished jobs of level memory with " +
                               std::to_string(bytes_ >> 20) + " MiB; the limit is " +
                               std::to_string(limits::kUnstoredJobs) + " jobs and " +
                               std::to_string(limits::kUnstoredBytes >> 20) +
                               " MiB: try again when some have finished, or use level os or disk");
}

void MemoryJobs::add(const JobPtr& job) {
  jobs_.emplace_hint(jobs_.end(), job->number, job);
  for (const auto& tag : job->extras->tags) by_tag_[{hash_of_tag(tag), job->number}] = job.get();
  bytes_ += job->payload_bytes + job->params.size();
  if (job->foreign_id) ids_.emplace(job->id, job->number);
}

void MemoryJobs::end(Job& job, MonoTime now) {
  Bytes().swap(job.payload);
  bytes_ -= job.payload_bytes + job.params.size();
  ended_.push_back(job.number);
  ended_bytes_ += kept_bytes(job);
  if (job.unhandled()) ++unhandled_[job.extended->ended_in];
  for (; ended_.size() > kEndedKept || ended_bytes_ > limits::kUnstoredResults;
       ended_.pop_front()) {
    const JobPtr oldest = std::move(jobs_.extract(ended_.front()).mapped());
    ended_bytes_ -= kept_bytes(*oldest);
    for (const auto& tag : oldest->extras->tags) by_tag_.erase({hash_of_tag(tag), oldest->number});
    handle(*oldest);
    dropped_.add(oldest->number);
    if (oldest->foreign_id) gone_.emplace_back(now, oldest->id);
  }
}

void MemoryJobs::remove(Job& ended) {
  handle(ended);
  ended.extended.edit().removed = true;
}

void MemoryJobs::rename(Job& job, const JobId& id) {
  ids_.erase(std::exchange(job.id, id));
  ids_.emplace(id, job.number);
}

void MemoryJobs::handle(const Job& ended) {
  if (ended.unhandled() && --unhandled_.at(ended.extended->ended_in) == 0)
    unhandled_.erase(ended.extended->ended_in);
}

std::uint64_t MemoryJobs::unhandled(const std::string& queue) const {
  const auto at = unhandled_.find(queue);
  return at == unhandled_.end() ? 0 : at->second;
}

void MemoryJobs::invariants() const {
  std::map<std::string, std::uint64_t> counted;
  for (const auto& [number, job] : jobs_) {
    if (job->unhandled()) ++counted[job->extended->ended_in];
  }
  HEADRACE_INVARIANT(counted == unhandled_,
                     "The counts of unhandled jobs of level memory agree with the jobs.");
}

void MemoryJobs::forget_ids(MonoTime now) {
  while (!gone_.empty() &&
         (gone_.front().first + kIdKept <= now || gone_.size() > limits::kUnstoredJobs)) {
    ids_.erase(gone_.front().second);
    gone_.pop_front();
  }
}

JobPtr MemoryJobs::find(std::uint64_t number) const {
  const auto at = jobs_.find(number);
  return at == jobs_.end() || at->second->extended->removed ? nullptr : at->second;
}

std::uint64_t MemoryJobs::number_of(const JobId& id) const {
  const auto at = ids_.find(id);
  return at == ids_.end() ? 0 : at->second;
}

FoundJobs MemoryJobs::list(const Filter& filter, const ViewContext& from,
                           const std::vector<std::uint64_t>& active) const {
  // Where most jobs wait, it is faster to look up the other jobs than to walk past the waiting ones.
  const bool looks_up = filter.given().tag.empty() && !filter.takes_waiting() &&
                        jobs_.size() > 2 * (active.size() + ended_.size());
  std::map<std::uint64_t, JobPtr> candidates;
  if (looks_up) {
    const auto look_up = [&](std::uint64_t number) {
      if (auto job = find(number); job && filter.takes_standing(*job, from))
        candidates.emplace(number, std::move(job));
    };
    for (const auto number : active) look_up(number);
    for (const auto number : ended_) look_up(number);
  }
  const auto& jobs = looks_up ? candidates : jobs_;
  FoundJobs found;
  std::size_t bytes = 0;
  const JobQuery& query = filter.query();
  const auto walk = [&](auto at, auto end) {
    for (; at != end && (filter.counts() || found.count < filter.given().limit) && !found.cut;
         ++at) {
      const Job& job = *at->second;
      if (job.extended->removed || !filter.takes_standing(job, from)) continue;
      if (!filter.takes_topic(job.topic) || !filter.takes_contents(job, from)) continue;
      ++found.count;
      if (!filter.counts()) found.jobs.push_back(to_listed(job, from, query.detail));
      found.cut = (bytes += detail_bytes(job, query.detail)) >= kDetailBytes;
    }
  };
  if (!filter.given().tag.empty() && query.above < query.below) {
    const auto tag = hash_of_tag(filter.given().tag);
    const auto first = by_tag_.upper_bound({tag, query.above});
    const auto last = by_tag_.lower_bound({tag, query.below});
    filter.given().newest ? walk(std::reverse_iterator(last), std::reverse_iterator(first))
                          : walk(first, last);
  } else if (filter.given().newest) {
    walk(std::reverse_iterator(jobs.lower_bound(query.below)), jobs.rend());
  } else {
    walk(jobs.upper_bound(query.above), jobs.end());
  }
  return found;
}

}  // namespace headrace::job
