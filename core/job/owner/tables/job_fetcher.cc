#include "core/job/owner/tables/job_fetcher.h"

namespace headrace::job {
namespace {

constexpr const char* kJobIsGone = "the job was removed, or its retention period is over";

}  // namespace

void JobFetcher::fetch(Turn& turn, std::uint64_t number, Fetched use, bool with_payload) {
  if (const auto job = storage_.memory_jobs().find(number)) return use(turn, job);
  ++reads_[number].count;
  storage_.lookups().ask(
      {.depth = Lookups::Depth::kContents, .number = number, .payload = with_payload},
      [this, number, use = std::move(use)](Turn& later, const Result<Lookups::Found>& found) {
        use(later, end_read(later, number, found));
      });
}

// All reads end together, so a job that changes after its own lookup is still up to date.
void JobFetcher::fetch_all(Turn& turn, const std::vector<std::uint64_t>& numbers, AllFetched use) {
  struct Batch {
    std::vector<std::uint64_t> numbers;
    AllFetched use;
    std::map<std::uint64_t, Result<Lookups::Found>> found{};
    std::size_t asked = 0;
  };
  const auto batch = std::make_shared<Batch>(Batch{numbers, std::move(use)});
  const auto end_reads = [this, batch](Turn& later) {
    std::vector<Result<JobPtr>> jobs;
    for (const auto number : batch->numbers) {
      if (const auto at = batch->found.find(number); at != batch->found.end()) {
        jobs.push_back(end_read(later, number, at->second));
      } else if (const auto job = storage_.memory_jobs().find(number)) {
        jobs.emplace_back(job);
      } else {
        jobs.emplace_back(fail(Code::kNotFound, kJobIsGone));
      }
    }
    batch->use(later, jobs);
  };
  for (const auto number : numbers) {
    if (storage_.memory_jobs().find(number)) continue;
    ++reads_[number].count;
    ++batch->asked;
    storage_.lookups().ask({.depth = Lookups::Depth::kContents, .number = number},
                           [batch, number, end_reads](Turn& later, Result<Lookups::Found> found) {
                             if (found && found->job) found->job->drop_large_params();
                             batch->found.emplace(number, std::move(found));
                             if (batch->found.size() == batch->asked) end_reads(later);
                           });
  }
  if (batch->asked == 0) end_reads(turn);
}

Result<JobPtr> JobFetcher::end_read(const Now& now, std::uint64_t number,
                                    const Result<Lookups::Found>& found) {
  JobPtr job = reads_.at(number).newest;
  if (--reads_.at(number).count == 0) reads_.erase(number);
  if (const ActiveJob* active = active_.find(number)) return active->job;
  if (!found) return fail(found.error());
  if (!found->job || !storage_.is_retained(now, job ? *job : *found->job))
    return fail(Code::kNotFound, kJobIsGone);
  if (!job) return found->job;
  if (found->job->params_dropped) return job;
  job->params = std::move(found->job->params);
  job->payload = std::move(found->job->payload);
  job->params_dropped = false;
  return job;
}

void JobFetcher::on_changed(const JobPtr& job) {
  if (tracked_) tracked_->changed.insert(job->number);
  if (active_.leases().has_lapsed()) active_.leases().forget_lapsed(job->number);
  if (!active_.waits().empty()) active_.waits().on_changed(job->number);
  if (reads_.empty()) return;
  if (const auto at = reads_.find(job->number); at != reads_.end()) at.value().newest = job;
}

void JobFetcher::on_amended(const JobPtr& job) {
  if (tracked_) tracked_->amended.insert(job->number);
  on_changed(job);
}

}  // namespace headrace::job
