// `headrace job add`: stores a job and, if asked, waits for its end, as `headrace job wait` does.
#include <unistd.h>

#include <csignal>
#include <iostream>

#include "core/base/utf8.h"
#include "headrace/limits/messages.h"
#include "tools/cli/commands.h"
#include "tools/cli/inputs.h"
#include "tools/cli/job_filter.h"
#include "tools/cli/job_options.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

constexpr std::string_view kForEver = "for ever";

void declare_add_options(Options& options) {
  options.positional("topic");
  options.add()("param,p", po::value<std::vector<std::string>>()->value_name("KEY=TEXT"),
                "a parameter, as text; KEY:=JSON for any other type; may be repeated")(
      "payload", po::value<std::string>()->value_name("FILE"), "the payload; - is standard input")(
      "wait",
      po::value<std::string>()->implicit_value(std::string(kForEver), "")->value_name("[SECONDS]"),
      "wait for its end: exit code 0 if it SUCCEEDED, 1 if it ended otherwise, 3 if it has not "
      "ended in that time; the id is printed in any case");
  declare_job_flags(options, JobFlags::kAll);
  options.reaches_node();
}

// Boost takes an optional value only after `=`; here it may stand after a space too, as a number.
Arguments joined_wait(const Arguments& arguments) {
  Arguments joined;
  for (const auto& argument : arguments) {
    if (!joined.empty() && joined.back() == "--wait" && parse_seconds(argument)) {
      joined.back() += "=" + argument;
    } else {
      joined.push_back(argument);
    }
  }
  return joined;
}

std::string stored_line;  // what is said of the job when nothing is known of its end

void say_and_end(int signum) {
  static_cast<void>(!::write(STDOUT_FILENO, stored_line.data(), stored_line.size()));
  std::signal(signum, SIG_DFL);
  ::raise(signum);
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

Result<JobInfo> wait_for(Client& client, const JobId& id, const std::optional<Millis>& time) {
  const SaysWhenEnded interrupted(SIGINT), terminated(SIGTERM);
  constexpr Millis kQuiet{2000};  // then it is told why nothing happens
  if (time && *time <= 2 * kQuiet) return client.wait(id, time);
  if (auto soon = client.wait(id, kQuiet)) return soon;
  if (const auto job = client.get(id); job && !job->why.empty())
    std::cerr << "headrace: waiting: " << printable(job->why) << '\n';
  return client.wait(id, time ? std::optional(*time - kQuiet) : time);
}

int wait_for(Client& client, const Options& options, const JobId& id,
             const std::optional<Millis>& time) {
  const auto job = wait_for(client, id, time);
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
    std::cout << '\n';
  }
  return succeeded ? kDone : kFailure;
}

}  // namespace

int run_job_add(const Arguments& arguments) {
  Options options("job add", "TOPIC [OPTION...]",
                  "Stores a job and prints its id; whoever consumes its topic runs it.");
  declare_add_options(options);
  if (const auto code = options.parse(joined_wait(arguments))) return *code;
  auto spec = read_job(options, options.text("topic"), options.all("param"));
  if (!spec) return options.wrong(spec.error().message);
  std::optional<Millis> time;
  if (options.has("wait") && options.text("wait") != kForEver) {
    const auto seconds = parse_seconds(options.text("wait"));
    if (!seconds) return options.wrong("option --wait: " + seconds.error().message);
    time = *seconds;
  }
  if (options.has("payload")) {
    auto payload = read_payload(options.text("payload"), limits::kJobPayloadBytes);
    if (!payload) return failure(payload.error());
    spec->payload = std::move(*payload);
  }

  const auto level = spec->level;
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const bool unique = !spec->unique.empty();
  const auto added = client->add_many({std::move(*spec)});
  if (!added) return ended(options, added.error());
  const auto [id, existed] = added->front();
  Json told{{"id", id.hex()}, {"level", to_string(level)}};
  if (unique) told["existed"] = existed;
  if (existed)
    std::cerr << "headrace: no job was added, because the job shown already holds this unique key\n";
  stored_line = options.json() ? line(told) : id.hex();
  stored_line += '\n';
  if (options.has("wait")) return wait_for(*client, options, id, time);
  std::cout << stored_line;
  return kDone;
}

int run_job_wait(const Arguments& arguments) {
  Options options("job wait", "ID [OPTION...]", "Waits for a job's end: exit code 0 if it SUCCEEDED, else 1.");
  options.positional("id");
  options.add()("timeout", text_value("DURATION"), "wait no longer: exit code 3");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  const auto timeout = check_id_part(options.text("id")).and_then([&] { return options.duration("timeout"); });
  if (!timeout) return options.wrong(timeout.error().message);
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto id = resolve_id(*client, options.text("id"));
  if (!id) return ended(options, id.error());
  return wait_for(*client, options, *id, options.has("timeout") ? std::optional(*timeout) : std::nullopt);
}

}  // namespace headrace::cli
