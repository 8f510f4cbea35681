// `headrace job add`: stores a job and, if asked, waits for its end, as `headrace job wait` does.
#include <unistd.h>

#include <csignal>
#include <iostream>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/call/job/new_job.h"
#include "headrace/limits/messages.h"
#include "nodes/daemon/trace_context.h"
#include "tools/cli/commands.h"
#include "tools/cli/inputs.h"
#include "tools/cli/jobs/job_filter.h"
#include "tools/cli/jobs/job_lines.h"
#include "tools/cli/jobs/job_options.h"
#include "tools/cli/jobs/workflow_input.h"
#include "tools/cli/jobs/workflow_progress.h"
#include "tools/cli/jobs/workflow_summary.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/table.h"
#include "tools/cli/jobs/tag_wait.h"
#include "tools/cli/ending_signals.h"

namespace headrace::cli {
namespace {

void declare_add_options(Options& options) {
  options.rest("word");
  declare_params(options, "Contents");
  options.group("Contents")("payload", text_value("FILE"),
                            "Read the payload from FILE. The file - is standard input.");
  auto many = options.group("Many jobs");
  many("lines", text_value("FILE"),
       "Add one job for each line of JSON in FILE. The file - is standard input.");
  many("skip", number_value(), "Skip the first N jobs of --lines, to continue after an error.");
  declare_workflow_options(options);
  options.group("Waiting")(
      "wait", text_value("[DURATION]"),
      "Wait until the job has finished, and print its result. For a workflow, wait for its last "
      "job, with a progress bar. Otherwise with --lines, wait for all jobs with the first --tag. "
      "The exit code is 0 for success, 1 for any other outcome, and 3 if DURATION passes first.");
  declare_job_flags(options, JobFlags::kAll);
  options.reaches_node();
  options.example("headrace job add image.resize file=a.png width:=640 --wait 10s");
  options.example("headrace job add render --lines frames.jsonl --tag intro --wait");
  options.example("headrace job add render --lines frames.jsonl --then encode --wait");
}

// The value of --wait is optional. The next word is that value unless it is the topic, a parameter
// or an option.
Arguments joined_wait(const Arguments& arguments) {
  const auto is_value = [&](const std::string& word) {
    if (parse_duration(word) || plain_name(word) == "unlimited") return true;
    const bool option = word.starts_with('-') && word.find_first_of("0123456789") != 1;
    const bool has_topic = !arguments.front().starts_with('-');
    return has_topic && !option && word.find_first_of("=@{") == std::string::npos;
  };
  Arguments joined;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    joined.push_back(arguments[i]);
    if (arguments[i] != "--wait") continue;
    const bool has_value = i + 1 < arguments.size() && is_value(arguments[i + 1]);
    joined.back() += "=" + (has_value ? arguments[++i] : "unlimited");
  }
  return joined;
}

// Empty if the option is absent or "unlimited".
Result<std::optional<Millis>> time_to_wait(const Options& options, const std::string& name) {
  return options.duration(name).map([&](Millis time) {
    return options.has(name) && time != kLongestDuration ? std::optional(time) : std::nullopt;
  });
}

Result<void> check_lines_options(const Options& options) {
  if (describes_workflow(options)) return {};
  if (!options.has("lines")) {
    return options.has("skip") ? fail(Code::kInvalid, "--skip needs --lines") : Result<void>{};
  }
  for (const std::string name : {"id", "unique"}) {
    if (!options.has(name)) continue;
    return fail(Code::kInvalid, "--" + name + " names one job; with --lines, give each line its " +
                                    "own \"" + name + "\"");
  }
  if (options.has("wait") && !options.has("tag"))
    return fail(Code::kInvalid, "--wait with --lines needs a --tag that identifies the jobs");
  if (options.text("lines") == "-" && options.text_or_empty("payload") == "-")
    return fail(Code::kInvalid, "--lines and --payload cannot both read standard input");
  return {};
}

int add_from_lines(const Options& options, JobSpec defaults, const std::optional<Millis>& time) {
  const auto skip = options.has("skip") ? options.number("skip", 0, INT64_MAX) : 0;
  if (!skip) return options.wrong(skip.error().message);
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto jobs =
      add_job_lines(*client, {options.text("lines"), std::move(defaults), *skip, options.json()});
  if (!jobs) return failure(jobs.error());
  if (!options.has("wait")) return kDone;
  return wait_for_tag(*client, {options.all("tag").front(), time, options.json(), true});
}

std::string stored_line;  // what is said of the job when nothing is known of its end

void say_and_end(int signum) {
  static_cast<void>(!::write(STDOUT_FILENO, stored_line.data(), stored_line.size()));
  end_by_signal(signum);
}

// While it lives. What whoever started the program wants to be ignored stays ignored.
class SaysWhenEnded final {
 public:
  explicit SaysWhenEnded(int signum) : signum_(signum) {
    ::sigaction(signum, nullptr, &before_);
    if (before_.sa_handler != SIG_IGN) std::signal(signum, say_and_end);
  }
  ~SaysWhenEnded() { ::sigaction(signum_, &before_, nullptr); }
  SaysWhenEnded(const SaysWhenEnded&) = delete;
  SaysWhenEnded& operator=(const SaysWhenEnded&) = delete;

 private:
  const int signum_;
  struct sigaction before_ {};
};

// `jobs` is the size of the job's workflow, if it is known.
Result<JobInfo> wait_for(Client& client, const JobId& id, const std::optional<Millis>& time,
                         std::uint64_t jobs) {
  const SaysWhenEnded interrupted(SIGINT), terminated(SIGTERM);
  constexpr Millis kShortWait{4000};  // Its timeout says soon enough why nothing happens.
  const WorkflowProgress progress(client, id, jobs, !time || *time > kShortWait);
  return client.wait(id, time);
}

int wait_for(Client& client, const Options& options, const JobId& id,
             const std::optional<Millis>& time, std::uint64_t jobs = 0) {
  const auto job = wait_for(client, id, time, jobs);
  if (!job) {
    std::cout << stored_line << std::flush;
    failure(job.error());
    return time && job.error().code == Code::kTimeout ? kNotInTime : kFailure;
  }
  const bool succeeded = job->state == JobState::kSucceeded;
  if (options.json()) {
    std::cout << line(to_json(*job)) << '\n';
  } else {
    std::cout << id.hex() << ' ' << to_string(job->state);
    if (succeeded && job->result) std::cout << ' ' << line(to_json(*job->result));
    if (!succeeded) std::cout << ' ' << printable(job->error);
    std::cout << '\n' << std::flush;
    if (!succeeded && is_workflow_root(*job)) {
      print_hint(job->retried_as ? "the workflow was retried; to wait for it, add --latest or pass the ID " + job->retried_as->hex()
                                 : "`headrace job retry " + id.hex() + "` repeats only the jobs that did not succeed");
    }
  }
  return succeeded ? kDone : kFailure;
}

// `told` has the keys for --json besides the ID.
int tell_added(Client& client, const Options& options, const Client::AddedJob& added, const Json& told,
               const std::optional<Millis>& time) {
  if (added.existed)
    std::cerr << "headrace: no job was added, because the job shown already holds this unique key\n";
  Json all{{"id", added.id.hex()}};
  all.update(told);
  stored_line = options.json() ? line(all) : added.id.hex();
  stored_line += '\n';
  if (options.has("wait"))
    return wait_for(client, options, added.id, time, added.existed ? 0 : told.value("jobs", 0U));
  std::cout << stored_line;
  return kDone;
}

int add_as_workflow(const Options& options, const JobSpec& job, const std::optional<Millis>& time) {
  auto given = read_workflow_options(options, job);
  if (!given) return options.wrong(given.error().message);
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  auto built = build_workflow(std::move(*given));
  if (!built) return failure({built.error().code, built.error().message + "; no job was added"});
  const bool unique = !built->workflow.job.unique.empty();
  const auto added = client->add_workflow(std::move(built->workflow));
  if (!added) return failure(added.error());
  Json told{{"level", to_string(Level::kDisk)}, {"jobs", built->jobs}};
  if (unique) told["existed"] = added->existed;
  return tell_added(*client, options, *added, told, time);
}

}  // namespace

int run_job_add(const Arguments& arguments) {
  Options options(
      "job add", "TOPIC [KEY=TEXT...] [OPTION...]",
      "Add a job and print its ID. The job waits until a worker consumes TOPIC.\n\n"
      "With --lines, each line is a JSON object with the parameters of one job. A line with the key "
      "\"params\" describes a whole job instead, and may also have a topic, a payload and job "
      "options. Without TOPIC, every line describes a whole job:\n"
      "  {\"frame\": 1}\n"
      "  {\"topic\": \"render\", \"params\": {\"frame\": 2}, \"priority\": 9}\n"
      "The command's options apply to every line. The command stops at the first bad line. The jobs "
      "before that line stay added, and the error says how to continue.\n\n"
      "With --then, --on-error or --workflow, the jobs form a workflow, which is added whole or not at "
      "all. The command prints the ID of the last job, the root. The options --id, --unique, "
      "--expires and --deadline apply to the root, whose deadline stops the whole workflow. All other "
      "options, such as --delay, and the parameters apply to every job.");
  declare_add_options(options);
  if (const auto code = options.parse(joined_wait(arguments))) return *code;
  auto words = options.all("word");
  std::optional<std::string> topic;
  if (!words.empty()) {
    topic = words.front();
    words.erase(words.begin());
  }
  if (!topic && !options.has("lines") && !options.has("workflow")) return options.wrong("TOPIC is missing");
  if (const auto good = check_lines_options(options); !good)
    return options.wrong(good.error().message);
  auto spec = read_job(options, topic, param_arguments(options, words));
  if (!spec) return options.wrong(spec.error().message);
  daemon::continue_trace(daemon::inherited_trace_context(), spec->headers);
  const auto time = time_to_wait(options, "wait");
  if (!time) return options.wrong(time.error().message);
  if (options.has("payload")) {
    auto payload = read_payload(options.text("payload"), limits::kJobPayloadBytes);
    if (!payload) return failure(payload.error());
    spec->payload = std::move(*payload);
  }
  if (describes_workflow(options)) return add_as_workflow(options, *spec, *time);
  if (options.has("lines")) return add_from_lines(options, std::move(*spec), *time);

  const auto level = spec->level;
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const bool unique = !spec->unique.empty();
  const auto added = client->add_many({std::move(*spec)});
  if (!added) return ended(options, added.error());
  Json told{{"level", to_string(level)}};
  if (unique) told["existed"] = added->front().existed;
  return tell_added(*client, options, added->front(), told, *time);
}

int run_job_wait(const Arguments& arguments) {
  Options options("job wait", "ID | --tag TAG [OPTION...]",
                  "Wait until a job has finished, and print its result. With --tag, wait for all "
                  "jobs with that tag in all stores. For a tag or a workflow, a terminal shows "
                  "a progress bar.\n\n"
                  "The exit code is 0 if every job succeeded, 1 for any other outcome, and 3 if the "
                  "timeout passes first. A job that was retried counts with its copy's outcome "
                  "under --tag.");
  options.rest("id");
  auto add = options.add();
  add("tag", text_value("TAG"), "Wait for all jobs with this tag.");
  add("tenant", text_value("NAME"),
      "With --tag, wait for the jobs of this credential with topic limits. Without this option, "
      "such jobs count only if no other job has the tag.");
  add("latest", "If the job was retried, wait for its latest copy.");
  add("timeout", text_value("DURATION"), "Stop waiting after this long. The jobs continue.");
  options.reaches_node();
  options.example("headrace job wait 3fa1c07e --timeout 5m");
  options.example("headrace job wait --tag intro");
  if (const auto code = options.parse(arguments)) return *code;
  const auto ids = options.all("id");
  const auto tag = options.text_or_empty("tag");
  if (ids.empty() && tag.empty()) return options.wrong("ID is missing; give an ID or --tag TAG");
  if (ids.size() != (options.has("tag") ? 0U : 1U))
    return options.wrong("give one ID, or --tag TAG to wait for several jobs");
  const auto tenant = options.text_or_empty("tenant");
  if (options.has("tenant") && (tenant.empty() || !ids.empty()))
    return options.wrong("--tenant needs the name of a credential, and --tag TAG");
  const JobFilter filter{.tag = tag, .tenant = tenant};
  const auto timeout = (ids.empty() ? check_filter(filter) : check_id_part(ids.front()))
                           .and_then([&] { return time_to_wait(options, "timeout"); });
  if (!timeout) return options.wrong(timeout.error().message);
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  if (ids.empty()) return wait_for_tag(*client, {tag, *timeout, options.json(), false, tenant});
  const auto id = resolve_copy(*client, ids.front(), options.has("latest"));
  if (!id) return ended(options, id.error());
  return wait_for(*client, options, *id, *timeout);
}

}  // namespace headrace::cli
