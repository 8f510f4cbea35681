// `headrace job log`: prints a job's log, and follows it until the job finishes.
#include <algorithm>
#include <chrono>
#include <iostream>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "headrace/limits/fields.h"
#include "nodes/control/job_failure.h"
#include "nodes/threads/poll.h"
#include "tools/cli/commands.h"
#include "tools/cli/jobs/job_filter.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"

namespace headrace::cli {
namespace {

// A worker sends new lines to the owner node at most this often.

// Prints what is new in each snapshot of one job.
class JobLogPrinter final {
 public:
  explicit JobLogPrinter(bool json) : json_(json) {}

  void print_lines(const JobInfo& job) {
    if (job.log_dropped > printed_) {
      const auto skipped = job.log_dropped - printed_;
      print_event({{"skipped", skipped}},
                  "skipped " + std::to_string(skipped) + (skipped == 1 ? " line" : " lines") +
                      "; a job keeps only its last " + std::to_string(limits::kLogLines));
    }
    std::uint64_t number = job.log_dropped;
    for (const auto& text : job.log) {
      if (++number <= printed_) continue;
      std::cout << (json_ ? line({{"line", number}, {"text", text}}) : printable(text)) << '\n';
    }
    printed_ = number;
    std::cout.flush();
  }

  void print_progress(const JobInfo& job) {
    if (!job.progress) return;
    const auto& [done, total, eta] = *job.progress;
    const auto text =
        "progress: " + std::to_string(done) + (total > 0 ? " of " + std::to_string(total) : "");
    if (std::exchange(progress_, text) == text) return;
    print_event({{"done", done}, {"total", total}}, text);
  }

  void print_state(const JobInfo& job) {
    const std::string state(to_string(job.state));
    if (std::exchange(state_, state) == state) return;
    const bool failed = job.state != JobState::kSucceeded && job.state != JobState::kActive;
    const auto why = !job.why.empty() || !failed ? job.why : job.error;
    print_event({{"state", state}, {"why", why}},
                "the job is " + state + (why.empty() ? "" : ": " + printable(why)));
  }

 private:
  // In text, standard output carries nothing but the log.
  void print_event(const Json& json, const std::string& text) const {
    if (json_) {
      std::cout << line(json) << '\n' << std::flush;
    } else {
      std::cerr << "headrace: " + text + '\n';
    }
  }

  bool json_;
  std::uint64_t printed_ = 0;  // The number of the last line, counted over all attempts.
  std::string progress_, state_;
};

int follow_job_log(const Options& options, Client& client, JobInfo first, Millis timeout) {
  runtime::Poll poll(Millis{250}, deadline_after(runtime::mono_now(), timeout));
  const JobId id = first.id;
  JobLogPrinter printer(options.json());
  bool was_reached = true;
  for (Result<JobInfo> job = std::move(first);; job = client.get(id)) {
    if (job) {
      if (!is_terminal(job->state)) printer.print_state(*job);
      printer.print_lines(*job);
      printer.print_progress(*job);
      if (is_terminal(job->state)) {
        printer.print_state(*job);
        return kDone;
      }
    } else if (job.error().code != Code::kUnreachable && job.error().code != Code::kTimeout) {
      return failure(job.error());
    } else if (was_reached) {
      print_warning(job.error().message + "; still trying to follow the job");
    }
    was_reached = job.has_value();
    if (!poll.pause()) {
      failure({Code::kTimeout, "job " + id.hex() + " has not finished within " +
                                   format_duration(timeout) +
                                   (job ? ", and is still " + describe_unfinished(*job) : "") +
                                   "; the job is not affected"});
      return kNotInTime;
    }
  }
}

}  // namespace

int run_job_log(const Arguments& arguments) {
  Options options(
      "job log", "ID [OPTION...]",
      "Print a job's log: the standard error of its command, or the lines that its handler "
      "logged. A job keeps its last 100 lines. ID may be shortened to its first or last digits.\n\n"
      "With --follow, changes of the job's state and progress go to standard error. The exit code "
      "is 0 when the job has finished in any state, and 3 after --timeout.");
  options.positional("id");
  options.group("Following")("follow,f", "Print new lines until the job finishes.")(
      "timeout", text_value("DURATION")->default_value("unlimited"),
      "Stop following after this time.");
  options.reaches_node();
  options.example("headrace job log -f 88bd3583");
  if (const auto code = options.parse(arguments)) return *code;
  const auto timeout = options.duration("timeout");
  if (!timeout) return options.wrong(timeout.error().message);
  if (options.given("timeout") && !options.has("follow")) {
    return options.wrong("--timeout needs --follow");
  }
  if (const auto good = check_id_part(options.text("id")); !good) {
    return options.wrong(good.error().message);
  }
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  auto job = resolve_id(*client, options.text("id")).and_then([&](const JobId& id) {
    return client->get(id);
  });
  if (!job) return ended(options, job.error());
  if (options.has("follow")) return follow_job_log(options, *client, std::move(*job), *timeout);
  JobLogPrinter(options.json()).print_lines(*job);
  return kDone;
}

}  // namespace headrace::cli
