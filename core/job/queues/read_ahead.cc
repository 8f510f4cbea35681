#include "core/job/queues/read_ahead.h"

#include <algorithm>
#include <utility>

#include "core/job_store/segment.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/node.h"

namespace headrace::job {
namespace {

constexpr std::size_t kFirstStride = 64;
constexpr std::size_t kMostAhead = std::size_t{4} * limits::kHighWaterMark;
constexpr std::size_t kSegmentsAtOnce = 512;  // About 10 ms if each job is in another segment.
constexpr unsigned kTries = 3;                // After these tries, later jobs go first.
constexpr Millis kTryAgain{100};
constexpr std::chrono::minutes kTellAgain{1};

}  // namespace

void ReadAhead::keep(JobPtr added) {
  const auto number = added->number;
  hold(added_, number, std::move(added));
}

void ReadAhead::hold(Pool& pool, std::uint64_t number, JobPtr job) {
  const auto bytes = job ? job->memory() : sizeof(Job);
  if (!held_.try_emplace(number, Held{std::move(job), &pool, bytes}).second) return;
  pool.bytes += bytes;
  pool.order.push_back(number);
}

std::optional<JobPtr> ReadAhead::release(std::uint64_t number) {
  const auto at = held_.find(number);
  if (at == held_.end()) return {};
  auto [job, pool, bytes] = std::move(at.value());
  held_.erase(number);
  pool->bytes -= bytes;
  if (pool->order.front() == number) pool->order.pop_front();
  return std::move(job);
}

std::optional<JobPtr> ReadAhead::take(ReadySet& ready_set, std::uint64_t number) {
  if (const auto soon = held_.find(number + kWarmAhead); soon != held_.end() && soon->second.job)
    soon->second.job->warm();
  auto job = release(number);
  if (auto unstored = job ? nullptr : memory_jobs_.find(number)) return unstored;
  ready_set.ahead = job && ready_set.ahead > 0 ? ready_set.ahead - 1 : 0;
  const bool all_here = job && held_.size() + 1 >= queues_.waiting();
  if (!all_here && ready_set.ahead <= ready_set.stride / 2 &&
      !std::exchange(ready_set.runs_short, true)) {
    wanted_.push_back(ready_set.number);
  }
  return job;
}

JobPtr ReadAhead::peek(std::uint64_t number) const {
  const auto at = held_.find(number);
  return at != held_.end() ? at->second.job : memory_jobs_.find(number);
}

void ReadAhead::forget(std::uint64_t ended) {
  release(ended);
  if (reading_) ended_.insert(ended);
}

void ReadAhead::trim(Pool& pool) {
  while (!pool.order.empty()) {
    const auto at = held_.find(pool.order.front());
    if (at == held_.end() || at->second.pool != &pool) {
      pool.order.pop_front();
    } else if (pool.bytes + pool.order.size() * sizeof(std::uint64_t) > bytes_) {
      release(at->first);
    } else {
      break;
    }
  }
}

// A ready set is read further ahead each time, up to its share of the memory.
std::vector<std::uint64_t> ReadAhead::plan() {
  std::vector<std::uint64_t> missing;
  while (!wanted_.empty() && missing.size() * job_bytes_ < limits::kReadBytes / 2) {
    ReadySet* ready_set = queues_.ready_set(wanted_.front());
    wanted_.pop_front();
    if (ready_set == nullptr) continue;
    const auto share =
        std::clamp<std::size_t>(bytes_ / 2 / job_bytes_ / queues_.ready_sets(), 1, kMostAhead);
    ready_set->runs_short = false;
    ready_set->ahead = ready_set->stride =
        std::min(std::max(4 * ready_set->stride, kFirstStride), share);
    for (const auto job : queues_.upcoming(*ready_set, ready_set->stride)) {
      if (!held_.contains(job) && !memory_jobs_.find(job)) missing.push_back(job);
    }
  }
  return missing;
}

ReadAhead::Fetched ReadAhead::fetch(const Snapshot& snapshot,
                                    const std::vector<std::uint64_t>& numbers, Turn::Sees sees) {
  JobReader reader(snapshot);
  Fetched jobs;
  std::size_t bytes = 0, segments = 0;
  std::optional<std::uint64_t> segment;
  for (const auto number : numbers) {
    if (std::exchange(segment, segment_of(number)) != segment_of(number)) ++segments;
    if (bytes >= limits::kReadBytes || segments > kSegmentsAtOnce) break;
    auto job = reader.job(number);
    if (sees != Turn::Sees::kAll && job && (!*job || (*job)->dispatch || (*job)->waits())) continue;
    if (job && (!*job || is_terminal((*job)->state))) {
      job = fail(Code::kStore,
                 "the store does not have job " + std::to_string(number) + " as waiting");
    }
    // If this read fails, the dispatch reads the payload again.
    if (job && (*job)->payload_bytes <= kPayloadBytes) static_cast<void>(reader.payload(**job));
    bytes += job ? (*job)->memory() : 0;
    jobs.emplace_back(number, std::move(job));
  }
  return jobs;
}

void ReadAhead::end_turn(Turn& turn) {
  trim(added_);
  trim(read_);
  if (reading_ || turn.mono < read_at_) return;
  const bool wanted = !wanted_.empty();
  auto missing = plan();
  if (missing.empty()) return wanted ? arrived_() : void();  // another job may be next by now
  reading_ = true;
  const auto sees = std::exchange(must_see_all_, false) || failures_ > 0 ? Turn::Sees::kAll
                                                                         : Turn::Sees::kWhatIsThere;
  ReadTask task = [this, missing = std::move(missing),
                   sees](const Snapshot& snapshot) -> Continuation {
    auto jobs = std::make_shared<Fetched>(fetch(snapshot, missing, sees));
    return [this, jobs](Turn& later) { fetched(later, std::move(*jobs)); };
  };
  turn.read(std::move(task), sees);
}

void ReadAhead::tell(Turn& turn, const Error& why) {
  turn.found_damage();
  if (turn.mono < tell_at_) return;
  tell_at_ = turn.mono + kTellAgain;
  turn.note(LogCode::warning("job.read_failed"),
            "cannot read waiting jobs from the store, will retry: " + why.message);
}

void ReadAhead::fetched(Turn& turn, Fetched jobs) {
  reading_ = false;
  std::erase_if(jobs, [this](const auto& one) { return ended_.contains(one.first); });
  ended_.clear();
  const auto failed =
      std::find_if(jobs.begin(), jobs.end(), [](const auto& one) { return !one.second; });
  failures_ = failed == jobs.end() ? 0 : failures_ + 1;
  if (failures_ > 0) {
    read_at_ = turn.mono + kTryAgain;
    tell(turn, failed->second.error());
  }
  const auto before = read_.bytes;
  for (auto& [number, job] : jobs) {
    if (job || failures_ >= kTries) hold(read_, number, std::move(job).value_or(nullptr));
  }
  must_see_all_ |= jobs.empty();  // The read came too early.
  if (!jobs.empty()) job_bytes_ = std::max(sizeof(Job), (read_.bytes - before) / jobs.size());
  arrived_();
}

}  // namespace headrace::job
