#include "tools/bench/jobs/backlog.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <nlohmann/json.hpp>

#include "core/base/random.h"
#include "tools/bench/command/in_range.h"
#include "tools/bench/meeting.h"
#include "tools/bench/scratch.h"
#include "tools/bench/usage.h"
#include "transport/system/programs.h"

namespace headrace::bench {
namespace {

constexpr std::uint64_t kLaidAtOnce = 10'000;
constexpr Millis kSlice{300};

struct BacklogBoard {
  MeetingPoint owner;
  std::atomic<std::uint64_t> laid{0}, ran{0};
  std::atomic<std::uint32_t> over{0};
  BacklogResult result;
};

double seconds_since(std::int64_t ns) { return static_cast<double>(now_ns() - ns) / 1e9; }

Result<void> lay(BacklogBoard& board, const BacklogOptions& options, const NodeOptions& owner) {
  auto node = Node::open(owner);
  if (!node) return fail(node.error());
  Random random(1);
  const auto began = now_ns();
  while (board.laid < options.count) {
    std::vector<JobSpec> jobs(std::min(kLaidAtOnce, options.count - board.laid));
    for (auto& job : jobs) {
      job.topic = "bench." + std::to_string(random.below(options.topics));
      job.payload.resize(options.size, 'x');
    }
    const auto added = node->jobs().add_many(std::move(jobs), kCase);
    if (!added) return fail(added.error());
    board.laid += added->size();
  }
  board.result.adds_per_s = static_cast<double>(options.count) / seconds_since(began);
  return {};
}

Result<void> work_off(BacklogBoard& board) {
  auto node = join(board.owner);
  if (!node) return fail(node.error());
  const auto consumer = node->consume("bench.>", [&](RunningJob&) {
    ++board.ran;
    return JobOutcome::ok();
  });
  if (!consumer) return fail(consumer.error());
  return await(board.over, 1, kCase, "the end");
}

Result<void> watch(BacklogBoard& board, const BacklogOptions& options, Node& node) {
  struct Slices {
    double seconds = 0, runs = 0;
  } plain, finding;
  const auto all_ran = [&] { return board.ran >= options.count; };
  for (bool find = false; plain.seconds == 0 || !all_ran(); find = options.find && !find) {
    const auto began = now_ns();
    const std::uint64_t before = plain.seconds == 0 ? 0 : board.ran.load();
    if (find) {
      if (auto found = node.jobs().find({.topic = "none"}, kCase); !found)
        return fail(found.error());
      if (!board.result.find_s) board.result.find_s = seconds_since(began);
      if (all_ran()) break;  // The jobs ran out during this slice, so it does not count.
    } else {
      static_cast<void>(await_that(all_ran, kSlice, "a slice"));
    }
    Slices& slices = find ? finding : plain;
    slices.seconds += seconds_since(began);
    slices.runs += static_cast<double>(board.ran - before);
  }
  board.result.runs_per_s = plain.runs / plain.seconds;
  if (finding.seconds > 0) board.result.runs_beside_find_per_s = finding.runs / finding.seconds;
  return {};
}

// Runs `headrace status` as a process, and returns the milliseconds from its start to its end.
Result<double> time_status(std::string endpoint, const std::filesystem::path& output,
                           std::uint64_t jobs) {
  const std::vector<std::string> words{"headrace", "status", "--json", "--node",
                                       std::move(endpoint)};
  const auto arguments = transport::to_argv(words);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, output.c_str(),
                                   O_WRONLY | O_CREAT | O_TRUNC, S_IRUSR | S_IWUSR);
  const char* program = std::getenv("HEADRACE_BENCH_LAUNCHER");
  const auto began = now_ns();
  pid_t child = 0;
  const bool ran = posix_spawn(&child, program, &files, nullptr, arguments.data(), environ) == 0 &&
                   waitpid(child, nullptr, 0) == child;
  const double millis = seconds_since(began) * 1000;
  posix_spawn_file_actions_destroy(&files);
  const auto shown = nlohmann::json::parse(std::ifstream(output), nullptr, false);
  const nlohmann::json::json_pointer queued("/queues/0/queued");
  if (ran && shown.is_object() && shown.value(queued, std::uint64_t{0}) == jobs) return millis;
  return fail(Code::kInternal, "`headrace status` did not show all waiting jobs");
}

Result<void> measure_status(BacklogResult& result, const BacklogOptions& options,
                            const std::string& endpoint, const std::filesystem::path& output) {
  constexpr std::size_t kRuns = 21;
  std::vector<double> times;
  while (times.size() < kRuns) {
    const auto millis = time_status(endpoint, output, options.count);
    if (!millis) return fail(millis.error());
    times.push_back(*millis);
  }
  std::ranges::sort(times);
  result.status_ms = times[kRuns / 2];
  result.status_max_ms = times.back();
  return {};
}

Result<void> own_backlog(BacklogBoard& board, const BacklogOptions& options,
                         const NodeOptions& owner) {
  const auto began = now_ns();
  auto node = Node::open(owner);
  if (!node) return fail(node.error());
  board.result.open_s = seconds_since(began);
  board.result.rss_open_mb = memory_of(getpid()).value_or(Memory{}).rss_mb;
  if (options.status) {
    const auto output = std::filesystem::path(owner.data).replace_filename("status.json");
    if (auto timed = measure_status(board.result, options, node->endpoint(), output); !timed)
      return timed;
  }
  board.owner.tell(node->endpoint());
  auto state = await_that([&] { return board.ran > 0; }, kStart, "the first job to run");
  if (state) state = watch(board, options, *node);
  board.result.rss_mb = memory_of(getpid()).value_or(Memory{}).peak_mb;
  // The last outcomes are still on their way, and a node that closes without them warns.
  const auto all_ended = [&] {
    const auto left =
        node->jobs().find({.limit = 1, .states = {JobState::kQueued, JobState::kActive}}, kCase);
    return left && left->empty();
  };
  if (state) state = await_that(all_ended, kCase, "the last outcomes");
  board.over = 1;
  return state;
}

}  // namespace

Result<BacklogOptions> checked(BacklogOptions options) {
  for (const auto& good :
       {in_range("size", options.size, 0, 10'000), in_range("count", options.count, 1, 50'000'000),
        in_range("topics", options.topics, 1, 1'000'000), check_directory(options.directory)}) {
    if (!good) return fail(good.error());
  }
  return options;
}

Result<BacklogResult> measure_backlog(const BacklogOptions& options, const Progress& progress) {
  const auto scratch = Scratch::make(options.directory);
  if (!scratch) return fail(scratch.error());
  NodeOptions owner;
  owner.data = (*scratch)->file("owner");
  Shared<BacklogBoard> board;
  const auto tick = [&] {
    const auto done =
        static_cast<double>(board->laid + board->ran) / 2 / static_cast<double>(options.count);
    if (progress) progress(board->ran == 0 ? "adding" : "running", done);
  };
  Crew laying, working;
  auto state = laying.start("adder", {}, [&] { return lay(*board, options, owner); });
  if (state) state = laying.wait(kCase, tick);
  if (state)
    state = working.start("owner", {}, [&] { return own_backlog(*board, options, owner); });
  if (state) state = working.start("worker", {}, [&] { return work_off(*board); });
  if (state) state = working.wait(kCase, tick);
  if (!state) return fail(state.error());
  if (board->ran != options.count) return fail(Code::kInternal, "some jobs ran twice");
  return board->result;
}

nlohmann::json to_json(const BacklogOptions& options, const BacklogResult& result) {
  nlohmann::json json{{"size", options.size},
                      {"count", options.count},
                      {"topics", options.topics},
                      {"find", options.find},
                      {"directory", options.directory.string()},
                      {"adds_per_s", result.adds_per_s},
                      {"open_s", result.open_s},
                      {"rss_open_mb", result.rss_open_mb},
                      {"rss_mb", result.rss_mb},
                      {"runs_per_s", result.runs_per_s}};
  if (result.status_ms) json["status_ms"] = *result.status_ms;
  if (result.status_max_ms) json["status_max_ms"] = *result.status_max_ms;
  if (result.find_s) json["find_s"] = *result.find_s;
  if (result.runs_beside_find_per_s)
    json["runs_beside_find_per_s"] = *result.runs_beside_find_per_s;
  return json;
}

}  // namespace headrace::bench
