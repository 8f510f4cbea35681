#include "tools/cli/jobs/workflow_progress.h"

#include <algorithm>
#include <condition_variable>
#include <mutex>

#include "headrace/workflow.h"
#include "nodes/threads/interrupt.h"
#include "tools/cli/jobs/job_filter.h"
#include "tools/cli/jobs/progress_bar.h"
#include "tools/cli/jobs/workflow_summary.h"

namespace headrace::cli {
namespace {

// Without progress for this long, the user is told why the workflow waits.
constexpr Millis kQuietWorkflow{2000};

// A job that finishes during count_tag() counts twice, which must not raise the workflow's size.
void recount_unfinished(control::FanOut& nodes, const std::string& tag, TagCounts& counts) {
  const JobFilter unfinished{.states = {JobState::kQueued, JobState::kDelayed, JobState::kActive},
                             .tag = tag,
                             .everywhere = true};
  const auto left = control::count_jobs(nodes, unfinished).value_or(JobTally{}).count;
  counts.active = std::min(counts.active, left);
  counts.waiting = left - counts.active;
}

class WorkflowWatcher final {
 public:
  WorkflowWatcher(Client& client, const JobId& id, std::uint64_t jobs, bool explains)
      : client_(client), id_(id), jobs_(jobs), explains_(explains) {}

  void run(const std::stop_token& stop) {
    // A stop also ends the calls to nodes that this thread waits for.
    runtime::interrupt_by(stop);
    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable_any sleeper;
    for (Millis pause = pause_after_count({});
         !sleeper.wait_for(lock, stop, pause, [&] { return stop.stop_requested(); });) {
      pause = look();
    }
    if (shown_) bar_.clear();
  }

 private:
  using Clock = std::chrono::steady_clock;

  // Returns the pause before the next look. Any job may still return a workflow.
  Millis look() {
    const auto asked = Clock::now();
    const auto job = client_.get(id_);
    if (job && !job->parts && asked - progressed_ >= kQuietWorkflow &&
        std::exchange(explains_, false))
      bar_.note(job->why);
    if (!job || !job->parts || !job->workflow || is_terminal(job->state)) return kQuietWorkflow;
    auto nodes = job_fan_out(client_, Millis{5000});
    const auto tag = workflow_tag(*job->workflow);
    const auto counts = count(nodes, tag, *job);
    if (std::exchange(finished_, counts.finished()) != counts.finished()) progressed_ = asked;
    if (asked - progressed_ >= kQuietWorkflow) {
      auto why = why_tag_waits(nodes, tag, counts);
      if (why.empty() && counts.active == 0) why = job->why;
      if (!runtime::interrupted()) bar_.note(why);
    }
    if (!runtime::interrupted()) bar_.show(counts);
    shown_ = true;
    return std::max(pause_after_count(Clock::now() - asked),
                    bar_.is_visible() ? Millis{} : kQuietWorkflow);
  }

  // A credential that may not search jobs gets the counts of the job's own parts.
  TagCounts count(control::FanOut& nodes, const std::string& tag, const JobInfo& job) {
    auto counts = count_tag(nodes, tag);
    if (!counts) {
      return {.waiting = unfinished_parts(*job.parts) + 1,
              .succeeded = job.parts->succeeded,
              .failed = job.parts->unsuccessful};
    }
    if (counts->total() > jobs_) recount_unfinished(nodes, tag, *counts);
    jobs_ = std::max({jobs_, counts->total(), job.parts->total + 1});
    // The jobs that are missing have just finished, have left the history, or are offline.
    // The job still knows how many of its own parts did not succeed.
    const auto unsuccessful = std::min(job.parts->unsuccessful, counts->failed + counts->stopped);
    counts->failed += std::min(job.parts->unsuccessful - unsuccessful, jobs_ - counts->total());
    (counts->offline.empty() ? counts->unknown : counts->waiting) += jobs_ - counts->total();
    return *counts;
  }

  Client& client_;
  const JobId id_;
  std::uint64_t jobs_;
  bool explains_;
  ProgressBar bar_{"workflow"};
  bool shown_ = false;
  std::uint64_t finished_ = 0;
  Clock::time_point progressed_ = Clock::now();
};

}  // namespace

WorkflowProgress::WorkflowProgress(Client& client, const JobId& id, std::uint64_t jobs,
                                   bool explains)
    : thread_([&client, id, jobs, explains](const std::stop_token& stop) {
        WorkflowWatcher(client, id, jobs, explains).run(stop);
      }) {}

}  // namespace headrace::cli
