#include "core/job/owner/tables/job_fetcher.h"

namespace headrace::job {

void JobFetcher::fetch(Turn& turn, std::uint64_t number, Fetched use, bool with_payload) {
  if (const auto job = storage_.memory_jobs().find(number)) return use(turn, job);
  ++reads_[number].count;
  storage_.lookups().ask(
      {.depth = Lookups::Depth::kContents, .number = number, .payload = with_payload},
      [this, number, use = std::move(use)](Turn& later, const Result<Lookups::Found>& found) {
        use(later, end_read(later, number, found));
      });
}

Result<JobPtr> JobFetcher::end_read(const Now& now, std::uint64_t number,
                                    const Result<Lookups::Found>& found) {
  JobPtr job = reads_.at(number).newest;
  if (--reads_.at(number).count == 0) reads_.erase(number);
  if (const ActiveJob* active = active_.find(number)) return active->job;
  if (!found) return fail(found.error());
  if (!found->job || !storage_.is_retained(now, job ? *job : *found->job))
    return fail(Code::kNotFound, "the job was removed, or its retention period is over");
  if (!job) return found->job;
  job->params = std::move(found->job->params);
  job->payload = std::move(found->job->payload);
  job->params_dropped = false;
  return job;
}

void JobFetcher::on_changed(const JobPtr& job) {
  if (changed_) changed_->insert(job->number);
  if (active_.leases().has_lapsed()) active_.leases().forget_lapsed(job->number);
  if (!active_.waits().empty()) active_.waits().on_changed(job->number);
  if (reads_.empty()) return;
  if (const auto at = reads_.find(job->number); at != reads_.end()) at.value().newest = job;
}

}  // namespace headrace::job
