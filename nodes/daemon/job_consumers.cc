#include "nodes/daemon/job_consumers.h"

#include <sysexits.h>
#include <unistd.h>

#include <algorithm>
#include <thread>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/messages.h"
#include "nodes/daemon/action_table.h"
#include "nodes/daemon/child_process.h"
#include "nodes/daemon/command_environment.h"
#include "nodes/daemon/event_json.h"
#include "nodes/daemon/memory_file.h"
#include "nodes/daemon/retry.h"
#include "nodes/daemon/secrets.h"
#include "transport/mutex.h"

namespace headrace::daemon {
namespace {

constexpr Millis kCommandGrace{3000};

// Its id is that of all attempts, so that who gets it twice can tell.
ActionEvent as_event(const RunningJob& job, const NodeId& node) {
  return {std::string(job.topic()),          job.params(), Bytes(job.payload()), node,
          EventId::from_raw(job.id().raw()), job.added(),  job.attempt()};
}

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

// Of a command's standard error.
class LogLines final {
 public:
  explicit LogLines(RunningJob& job) : job_(job) {}
  void take(BytesView bytes) {
    for (const char c : bytes) {
      if (c != '\n' && c != '\r') {
        if (begun_.size() < 2 * limits::kLogLineBytes) begun_ += c;
      } else if (!begun_.empty()) {
        job_.log(last_ = std::exchange(begun_, {}));
      }
    }
  }
  std::string last() const { return fit_text(last_, limits::kLogLineBytes); }

 private:
  RunningJob& job_;
  std::string begun_, last_;
};

JobOutcome outcome_of(ChildEnd end, const std::string& said) {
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
  return signal || end.code == EX_TEMPFAIL ? JobOutcome::fail(why) : JobOutcome::give_up(why);
}

JobOutcome run_command(const std::vector<std::string>& arguments, const Node& node,
                       RunningJob& job) {
  auto event = as_event(job, node.id());
  event.payload.clear();
  const auto whole = MemoryFile::with(line(to_json(event.params)) + '\n');
  if (!whole) return JobOutcome::fail(whole.error().message);
  LogLines log(job);
  ChildProcess child{arguments, command_environment(event, access_to(node), environ), job.payload(),
                     kLongestDuration, limits::kJobPayloadBytes};
  child.environment.push_back("HEADRACE_PARAMS_FILE=" + whole->path());
  child.environment.push_back("HEADRACE_ATTEMPT=" + std::to_string(job.attempt()));
  child.environment.push_back("HEADRACE_KEY=" + std::string(job.key()));
  child.errors = [&log](BytesView bytes) { log.take(bytes); };
  child.stopping = [&job] { return job.stopping(); };
  child.grace = kCommandGrace;
  auto end = run(child, {});
  log.take("\n");
  if (end) return outcome_of(std::move(*end), log.last());
  return end.error().code == Code::kClosed ? JobOutcome::hand_back()
                                           : JobOutcome::fail(end.error().message);
}

// One for each slot.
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

}  // namespace

Result<JobConsumers::Handler> JobConsumers::command(std::vector<std::string> arguments) const {
  auto program = find_program(arguments.front());
  if (!program) return fail(program.error());
  arguments.front() = std::move(*program);
  return [this, arguments = std::move(arguments)](RunningJob& job) {
    return run_command(arguments, node_, job);
  };
}

Result<JobConsumers::Handler> JobConsumers::action(const Declared& declared, KeyValues settings,
                                                   unsigned parallel,
                                                   const DaemonOptions& options) {
  if (declared.action == "exec") {
    auto text = settings.required("command");
    return settings.done().and_then([&] { return command({"/bin/sh", "-c", text}); });
  }
  if (declared.action != "webhook" && declared.action != "email") {
    return fail(Code::kInvalid,
                "a consumer's action is exec, webhook or email, not " + shown(declared.action));
  }
  const auto topics = TopicPattern::parse(declared.topic);
  if (!topics) return fail(topics.error());
  const auto pool = std::make_shared<ActionPool>();
  for (unsigned slot = 0; slot < parallel; ++slot) {
    auto own = settings;
    auto made =
        (*find_action(declared.action))
            ->make(own, {node_, *topics, {}, true, options.logs, options.sendmail, options.note});
    if (!made) return fail(made.error());
    pool->put(std::move(*made));
  }
  return [this, pool](RunningJob& job) {
    const auto done =
        pool->act(as_event(job, node_.id()), {stop_.get_token(), {}, [](const std::string&) {}});
    if (done) return JobOutcome::ok();
    if (stop_.stop_requested()) return JobOutcome::hand_back();
    const auto why = without_secrets(done.error().message);
    return may_pass(done.error().code) ? JobOutcome::fail(why) : JobOutcome::give_up(why);
  };
}

Result<void> JobConsumers::add(const Declared& declared, const DaemonOptions& options) {
  auto given = declared.settings;
  for (const auto& [key, text, where] : given) {
    if (key == "attempts" || key == "backoff")
      return fail(
          Code::kInvalid,
          where +
              "a consumer has no retry settings; set max_attempts and backoff on the job's queue");
  }
  if (declared.action != "exec") given.push_back({"attempts", "1"});
  KeyValues settings(std::move(given));
  const auto parallel = static_cast<unsigned>(settings.number("parallel", 1, 1, limits::kParallel));
  auto added =
      action(declared, std::move(settings), parallel, options)
          .and_then([&](const Handler& handler) { return add(declared.topic, handler, parallel); });
  const auto file = declared.where.substr(0, declared.where.find(':') + 1);
  if (!added && !added.error().message.starts_with(file))
    added.error().message.insert(0, declared.where);
  return added;
}

Result<void> JobConsumers::add(std::string topics, Handler handler, unsigned parallel) {
  auto counted = [this, handler = std::move(handler)](RunningJob& job) {
    ++running_;
    const std::shared_ptr<void> ends(nullptr, [this](void*) { --running_; });
    return handler(job);
  };
  return node_.consume(std::move(topics), std::move(counted), {.parallel = parallel})
      .map([this](Consumer consumer) { consumers_.push_back(std::move(consumer)); });
}

void JobConsumers::drain(Millis patience) {
  for (auto& consumer : consumers_) consumer.stop();
  const auto until = std::chrono::steady_clock::now() + patience;
  while (running_ > 0 && std::chrono::steady_clock::now() < until)
    std::this_thread::sleep_for(Millis{10});
  stop_.request_stop();
}

}  // namespace headrace::daemon
