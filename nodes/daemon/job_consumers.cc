#include "nodes/daemon/job_consumers.h"

#include <sysexits.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/messages.h"
#include "nodes/daemon/actions/action_table.h"
#include "nodes/daemon/actions/child_process.h"
#include "nodes/daemon/actions/memory_file.h"
#include "nodes/daemon/actions/retry.h"
#include "nodes/daemon/event_json.h"
#include "nodes/daemon/secrets.h"
#include "nodes/threads/poll.h"
#include "transport/system/mutex.h"

namespace headrace::daemon {
namespace {

constexpr Millis kCommandGrace{3000};
constexpr int kNotExecutable = 126, kCommandNotFound = 127;  // The exit codes of a shell.

// The event's ID is the same for all attempts, so that a receiver can detect duplicates.
ActionEvent as_event(const RunningJob& job, const NodeId& node) {
  return {std::string(job.topic()),          job.params(), Bytes(job.payload()), node,
          EventId::from_raw(job.id().raw()), job.added(),  job.attempt(),        job.headers()};
}

// Turns a command's standard error into the job's log lines and progress.
class LogLines final {
 public:
  explicit LogLines(RunningJob& job) : job_(job) {}
  void take(BytesView bytes) {
    for (const char c : bytes) {
      if (c != '\n' && c != '\r') {
        if (begun_.size() < 2 * limits::kLogLineBytes) begun_ += c;
      } else if (!begun_.empty()) {
        take_line(std::exchange(begun_, {}));
      }
    }
  }
  std::string last() const { return fit_text(last_, limits::kLogLineBytes); }

 private:
  void take_line(std::string line) {
    if (const auto progress = parse_progress_line(line)) {
      job_.progress(progress->done, progress->total);
    } else {
      job_.log(last_ = std::move(line));
    }
  }

  RunningJob& job_;
  std::string begun_, last_;
};

JobOutcome outcome_of(ChildEnd end, const std::string& said, const ExitCodes& retry_on) {
  if (end.code == 0 && end.output_dropped > 0) {
    return JobOutcome::cancel("the command printed more than " +
                              std::to_string(limits::kJobPayloadBytes >> 20) +
                              " MiB, the limit for a job's result");
  }
  if (end.code == 0)
    return JobOutcome::ok(is_utf8(end.output) ? Value(std::move(end.output))
                                              : Value(Blob{std::move(end.output)}));
  const bool signal = end.code > 128 && end.code <= 128 + NSIG;
  auto why = signal ? "the command was ended by signal " + std::to_string(end.code - 128)
                    : "the command returned " + std::to_string(end.code);
  if (!said.empty()) why += ": " + said;
  const bool retries =
      signal || end.code == EX_TEMPFAIL || retry_on.test(static_cast<std::size_t>(end.code));
  auto outcome = retries ? JobOutcome::fail(why) : JobOutcome::give_up(why);
  if (end.code != kNotExecutable && end.code != kCommandNotFound) return outcome;
  return JobOutcome::try_elsewhere(std::move(outcome));
}

// A missing or unusable program counts as a shell would report it. A lack of memory, processes or
// descriptors may pass, so that is only a failed attempt.
JobOutcome outcome_of_failed_start(const std::string& why, int error, const ExitCodes& retry_on) {
  const bool lasts = error == ENOENT || error == ENOTDIR || error == EACCES || error == ENOEXEC;
  const bool retries = !lasts || retry_on.test(error == ENOENT ? kCommandNotFound : kNotExecutable);
  return JobOutcome::try_elsewhere(retries ? JobOutcome::fail(why) : JobOutcome::give_up(why));
}

// The time from now until SIGKILL. A stop can choose a longer time than the usual one, but neither a
// shutdown nor a job that has lost its place may wait that long.
Millis grace_of(const RunningJob& job, const std::stop_token& shutdown) {
  const auto ordered = job.time_until_kill().value_or(kCommandGrace);
  const bool may_wait = job.stop_reason() == StopReason::kStopped && !shutdown.stop_requested();
  return may_wait ? ordered : std::min(ordered, kCommandGrace);
}

JobOutcome run_command(const std::vector<std::string>& arguments, const CommandOptions& options,
                       const NodeId& node, const NodeAccess& access,
                       const std::stop_token& shutdown, RunningJob& job) {
  auto event = as_event(job, node);
  event.payload.clear();
  auto environment = command_environment(event, access, environ);
  if (!environment.missing.empty() && !options.allows_omitted)
    return JobOutcome::give_up(refusal_of_missing(environment.missing, "HEADRACE_PARAMS_FILE"));
  const ExitCodes& retry_on = options.retry_on;
  const auto whole = MemoryFile::with(line(to_json(event.params)) + '\n');
  if (!whole) return outcome_of_failed_start(whole.error().message, 0, retry_on);
  LogLines log(job);
  ChildProcess child{arguments, std::move(environment.variables), job.payload(), kLongestDuration,
                     limits::kJobPayloadBytes};
  child.environment.push_back("HEADRACE_PARAMS_FILE=" + whole->path());
  child.environment.push_back("HEADRACE_ATTEMPT=" + std::to_string(job.attempt()));
  child.environment.push_back("HEADRACE_KEY=" + std::string(job.key()));
  child.errors = [&log](BytesView bytes) { log.take(bytes); };
  child.stopping = [&job] { return job.stopping(); };
  child.grace = [&] { return grace_of(job, shutdown); };
  int start_error = 0;
  child.start_error = &start_error;
  auto end = run(child, {});
  log.take("\n");
  if (end) return outcome_of(std::move(*end), log.last(), retry_on);
  if (end.error().code == Code::kClosed) return JobOutcome::hand_back();
  return outcome_of_failed_start(end.error().message, start_error, retry_on);
}

// Holds one Action for each concurrency slot.
class ActionPool final {
 public:
  void put(std::unique_ptr<Action> action) {
    const transport::MutexLock lock(mutex_);
    free_.push_back(std::move(action));
  }
  Result<void> act(const ActionEvent& event, const ActionTurn& turn) {
    const auto back = [this](Action* used) { put(std::unique_ptr<Action>(used)); };
    return std::unique_ptr<Action, decltype(back)>(take().release(), back)->act(event, turn);
  }

 private:
  std::unique_ptr<Action> take() {
    const transport::MutexLock lock(mutex_);
    auto action = std::move(free_.back());
    free_.pop_back();
    return action;
  }

  transport::Mutex mutex_;
  std::vector<std::unique_ptr<Action>> free_ HEADRACE_GUARDED_BY(mutex_);
};

// A [[consume]] whose settings are valid.
struct ConsumerPlan {
  ConsumerOptions options{};
  std::string command{};  // Of the action exec.
  CommandOptions command_options{};
  std::shared_ptr<ActionPool> pool{};  // Of the other actions.
};

Result<void> plan_command(KeyValues& settings, ConsumerPlan& plan) {
  plan.command = settings.required("command");
  plan.options.kills_work = true;
  if (const auto text = settings.take("retry-on")) {
    const auto codes = parse_exit_codes(*text);
    if (!codes) settings.refuse(codes.error().message);
    plan.command_options.retry_on = codes.value_or(ExitCodes{});
  }
  plan.command_options.allows_omitted = settings.flag("allow-omitted", false);
  return settings.done();
}

Result<void> plan_actions(const std::string& action, const KeyValues& settings,
                          const ActionPlace& place, ConsumerPlan& plan) {
  if (action != "webhook" && action != "email") {
    return fail(Code::kInvalid,
                "a consumer's action is exec, webhook or email, not " + shown(action));
  }
  plan.pool = std::make_shared<ActionPool>();
  for (unsigned slot = 0; slot < plan.options.parallel; ++slot) {
    auto own = settings;
    auto made = (*find_action(action))->make(own, place);
    if (!made) return fail(made.error());
    plan.pool->put(std::move(*made));
  }
  return {};
}

Error at_line_of(const Declared& declared, Error error) {
  const auto file = declared.where.substr(0, declared.where.find(':') + 1);
  if (!error.message.starts_with(file)) error.message.insert(0, declared.where);
  return error;
}

// Without a node, the plan is only good for the check.
Result<ConsumerPlan> plan_consumer(const Declared& declared, const DaemonOptions& options,
                                   std::optional<std::reference_wrapper<Node>> node) {
  auto given = declared.settings;
  for (const auto& setting : given) {
    if (setting.key == "attempts" || setting.key == "backoff")
      return fail(
          Code::kInvalid,
          setting.where +
              "a consumer has no retry settings; set max_attempts and backoff on the job's queue");
  }
  if (declared.action != "exec") given.push_back({"attempts", "1"});
  KeyValues settings(std::move(given));
  ConsumerPlan plan;
  plan.options.parallel =
      static_cast<unsigned>(settings.number("parallel", 1, 1, limits::kParallel));
  plan.options.pause_when_failing = settings.flag("pause", true);
  const auto good = TopicPattern::parse(declared.topic).and_then([&](const TopicPattern& topics) {
    if (declared.action == "exec") return plan_command(settings, plan);
    const auto note = [say = options.note, topic = declared.topic](LogCode code,
                                                                   const std::string& text) {
      say(code, "the consumer of " + topic + " " + text);
    };
    return plan_actions(declared.action, settings,
                        {node, topics, {}, true, options.logs, options.sendmail, note}, plan);
  });
  if (!good) return fail(at_line_of(declared, good.error()));
  return plan;
}

JobOutcome run_action(ActionPool& pool, const Node& node, const std::stop_token& stop,
                      const RunningJob& job) {
  const auto done = pool.act(as_event(job, node.id()), {stop, {}, [](const std::string&) {}});
  if (done) return JobOutcome::ok();
  if (stop.stop_requested()) return JobOutcome::hand_back();
  const auto why = without_secrets(done.error().message);
  return daemon::may_pass(done.error().code) ? JobOutcome::fail(why) : JobOutcome::give_up(why);
}

bool is_same_consumer(const Declared& one, const Declared& other) {
  const auto same = [](const KeyValue& a, const KeyValue& b) {
    return a.key == b.key && a.text == b.text;
  };
  return one.topic == other.topic && one.action == other.action &&
         std::ranges::is_permutation(one.settings, other.settings, same);
}

}  // namespace

Result<std::string> find_program(const std::string& name) {
  const auto runs = [](const std::string& path) {
    std::error_code ignored;
    return ::access(path.c_str(), X_OK) == 0 && std::filesystem::is_regular_file(path, ignored);
  };
  const bool is_path = name.find('/') != std::string::npos;
  if (is_path && runs(name)) return name;
  const char* folders = std::getenv("PATH");
  for (std::string_view rest = folders != nullptr ? folders : "/usr/bin:/bin";
       !is_path && !rest.empty();) {
    const auto folder = rest.substr(0, rest.find(':'));
    rest.remove_prefix(std::min(folder.size() + 1, rest.size()));
    if (auto path = std::string(folder.empty() ? "." : folder) + "/" + name; runs(path))
      return path;
  }
  return fail(Code::kInvalid, "cannot find an executable program " + shown(name) +
                                  "; to run a shell command line, use sh -c '...'");
}

Result<void> check_consumer(const Declared& declared, const DaemonOptions& options) {
  return plan_consumer(declared, options, std::nullopt).map([](const ConsumerPlan&) {});
}

JobConsumers::Handler JobConsumers::command(std::vector<std::string> arguments,
                                            const CommandOptions& options) const {
  return [this, arguments = std::move(arguments), options](RunningJob& job) {
    return run_command(arguments, options, node_.id(), access_ ? *access_ : access_to(node_),
                       stop_.get_token(), job);
  };
}

Result<void> JobConsumers::replace(const std::vector<Declared>& declared,
                                   const DaemonOptions& options) {
  entries_.remove_if([](const Entry& entry) { return entry.stopped && *entry.running == 0; });
  std::vector<Entry*> outdated;
  for (Entry& entry : entries_) {
    if (entry.declared) outdated.push_back(&entry);
  }
  std::vector<std::pair<const Declared*, ConsumerPlan>> plans;
  for (const Declared& one : declared) {
    const auto kept = std::ranges::find_if(
        outdated, [&](const Entry* entry) { return is_same_consumer(*entry->declared, one); });
    if (kept != outdated.end()) {
      outdated.erase(kept);
      continue;
    }
    auto plan = plan_consumer(one, options, node_);
    if (!plan) return fail(plan.error());
    plans.emplace_back(&one, std::move(*plan));
  }
  std::vector<Entry*> started;
  for (const auto& [one, plan] : plans) {
    const Handler act = [this, pool = plan.pool](RunningJob& job) {
      return run_action(*pool, node_, stop_.get_token(), job);
    };
    const auto added =
        add(one->topic,
            plan.pool ? act : command({"/bin/sh", "-c", plan.command}, plan.command_options),
            plan.options);
    if (!added) {
      for (Entry* entry : started) entry->stop();
      return fail(at_line_of(*one, added.error()));
    }
    started.emplace_back(&entries_.back())->declared = *one;
  }
  for (Entry* entry : outdated) entry->stop();
  return {};
}

Result<void> JobConsumers::add(std::string topics, Handler handler,
                               const ConsumerOptions& options) {
  const auto running = std::make_shared<std::atomic<unsigned>>(0);
  auto counted = [running, handler = std::move(handler)](RunningJob& job) {
    ++*running;
    const std::shared_ptr<void> ends(nullptr, [&running](void*) { --*running; });
    return handler(job);
  };
  return node_.consume(std::move(topics), std::move(counted), options).map([&](Consumer consumer) {
    entries_.push_back({{}, false, running, std::move(consumer)});
  });
}

void JobConsumers::Entry::stop() {
  consumer.stop();
  declared.reset();
  stopped = true;
}

Millis JobConsumers::drain(Millis patience) {
  for (Entry& entry : entries_) entry.stop();
  runtime::Poll poll(Millis{10}, deadline_after(runtime::mono_now(), patience));
  poll.until([this] {
    return std::ranges::none_of(entries_, [](const Entry& entry) { return *entry.running > 0; });
  });
  stop_.request_stop();
  return poll.left();
}

}  // namespace headrace::daemon
