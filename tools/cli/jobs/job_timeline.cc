#include "tools/cli/jobs/job_timeline.h"

#include <algorithm>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

// For example "2026-11-30T12:00:00Z".
std::string timeline_time(WallTime at) {
  const auto exact = format_rfc3339(at);
  return exact.substr(0, exact.find_first_of(".Z")) + 'Z';
}

std::string delivery_duration(const JobDelivery& delivery) {
  const auto took =
      std::max(delivery.ended.value_or(delivery.started) - delivery.started, Micros{});
  if (took >= std::chrono::seconds{1}) return format_age(took);
  return std::to_string(std::chrono::ceil<Millis>(took).count()) + "ms";
}

// `attempt` is the number of the attempt that this delivery has used up, if it was counted.
std::string delivery_end_text(const JobDelivery& delivery, unsigned attempt) {
  auto text = std::string(to_string(delivery.outcome)) + " after " + delivery_duration(delivery);
  if (delivery.counted()) {
    text = "attempt " + std::to_string(attempt) + ' ' + text;
  } else if (delivery.outcome != DeliveryOutcome::kSucceeded) {
    text += " (no attempt counted)";
  }
  return text;
}

// The failed attempts that are older than the job's log of deliveries.
unsigned attempts_before_log(const JobInfo& job) {
  const auto logged = std::ranges::count_if(job.delivery_log, [](const JobDelivery& delivery) {
    return delivery.counted() || delivery.outcome == DeliveryOutcome::kActive;
  });
  return job.attempt - std::min(job.attempt, static_cast<unsigned>(logged));
}

}  // namespace

std::string job_timeline(const JobInfo& job, const JobNodeNames& names) {
  if (job.delivery_log.empty() && job.deliveries > 0) return {};
  std::vector<std::vector<std::string>> rows;
  const auto step = [&rows](WallTime at, const std::string& text, const std::string& error = {}) {
    const auto time = timeline_time(at);
    const auto whole = error.empty() ? text : text + ": " + error;
    const bool fits =
        !stdout_is_terminal() || display_width(time + "  " + whole) <= terminal_width();
    rows.push_back({time, fits || error.empty() ? whole : text + ':'});
    if (!fits && !error.empty()) rows.push_back({"", error});
  };
  step(job.added, job.added_by ? "added at " + cell(names.of(*job.added_by)) : "added");
  if (const auto dropped = job.delivery_log_dropped; dropped > 0) {
    rows.push_back({"...", std::to_string(dropped) +
                               (dropped == 1 ? " earlier delivery" : " earlier deliveries")});
  }
  auto attempt = attempts_before_log(job);
  for (const JobDelivery& delivery : job.delivery_log) {
    step(delivery.started,
         "sent to " + cell(delivery.worker.empty() ? names.of(delivery.node) : delivery.worker));
    if (delivery.counted()) ++attempt;
    if (delivery.ended) {
      step(*delivery.ended, delivery_end_text(delivery, attempt), printable(delivery.error));
    }
  }
  if (job.finished && job.state != JobState::kSucceeded) {
    step(*job.finished, "finished as " + std::string(to_string(job.state)));
  }
  return table(rows);
}

}  // namespace headrace::cli
