#include "tools/bench/jobs/backlog.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <future>
#include <nlohmann/json.hpp>

#include "core/base/random.h"
#include "core/base/utf8.h"
#include "tools/bench/command/in_range.h"
#include "tools/bench/meeting.h"
#include "tools/bench/must.h"
#include "tools/bench/scratch.h"
#include "tools/bench/stats.h"
#include "tools/bench/usage.h"

namespace headrace::bench {
namespace {

constexpr std::uint64_t kLaidAtOnce = 10'000;
constexpr Millis kSlice{300};
constexpr std::uint64_t kRareJobs = 100;
constexpr std::uint64_t kDayMs = 86'400'000;
constexpr std::array kBacklogKinds{"waiting", "delayed", "unique", "keyed", "tagged", "finished"};

struct BacklogBoard {
  MeetingPoint owner;
  std::atomic<std::uint64_t> laid{0}, ran{0};
  std::atomic<std::uint32_t> over{0};
  BacklogResult result;
};

double seconds_since(std::int64_t ns) { return static_cast<double>(now_ns() - ns) / 1e9; }

bool can_run(const BacklogOptions& options) {
  return options.kind != "delayed" && options.kind != "finished";
}

bool has_rare_tag(std::uint64_t number, std::uint64_t count) {
  return number * kRareJobs % count < kRareJobs;
}

JobSpec backlog_job(const BacklogOptions& options, std::uint64_t number, Random& random) {
  // An application's keys and due times do not arrive in sorted order. The factor is odd, so the
  // keys are distinct.
  const auto key = [&] { return std::to_string(number * 0x9e3779b97f4a7c15); };
  const std::string_view kind = options.kind;
  JobSpec job{.topic = "bench." + std::to_string(random.below(options.topics))};
  job.payload.resize(options.size, 'x');
  if (kind == "delayed") job.delay = Millis(kDayMs + random.below(kDayMs));
  if (kind == "unique") job.unique = key();
  if (kind == "keyed") job.key = key();
  if (kind == "tagged")
    job.tags.emplace_back(has_rare_tag(number, options.count) ? "rare" : "usual");
  return job;
}

// Two threads add the batches, so that the node admits one batch while it writes the other.
void add_backlog(Node& node, const BacklogOptions& options, std::atomic<std::uint64_t>& added) {
  const auto add_from = [&](std::uint64_t first) {
    Random random(first + 1);
    for (; first < options.count; first += 2 * kLaidAtOnce) {
      std::vector<JobSpec> jobs;
      jobs.reserve(kLaidAtOnce);
      for (auto number = first; number < std::min(first + kLaidAtOnce, options.count); ++number)
        jobs.push_back(backlog_job(options, number, random));
      added += must(node.jobs().add_many(std::move(jobs), kCase)).size();
    }
  };
  auto second = std::async(std::launch::async, add_from, kLaidAtOnce);
  add_from(0);
  second.get();
}

// A node that closes while outcomes are on their way warns.
Result<void> await_outcomes(Node& node, bool of_queued_jobs) {
  const auto have_arrived = [&] {
    const JobFigures figures = must(node.queues().list(kCase)).figures;
    return figures.active == 0 && (!of_queued_jobs || figures.queued == 0);
  };
  return await_that(have_arrived, kCase, "the last outcomes", Millis{20});
}

Result<void> lay(BacklogBoard& board, const BacklogOptions& options, const NodeOptions& owner) {
  Node node = must(Node::open(owner));
  if (options.kind == "keyed") must(node.queues().set("default", {{"type", "keyed"}}));
  std::optional<Consumer> consumer;
  if (options.kind == "finished")
    consumer.emplace(must(node.consume("bench.>", [](RunningJob&) { return JobOutcome::ok(); })));
  const auto began = now_ns();
  add_backlog(node, options, board.laid);
  if (consumer) must(await_outcomes(node, true));
  board.result.adds_per_s = static_cast<double>(options.count) / seconds_since(began);
  if (consumer &&
      must(node.jobs().count({.state = JobState::kSucceeded}, kCase)).count != options.count)
    return fail(Code::kInternal, "the history does not have all finished jobs");
  return {};
}

double time_count(Node& node, const std::string& tag, std::uint64_t expected) {
  std::vector<double> times(5);
  for (double& millis : times) {
    const auto began = now_ns();
    if (must(node.jobs().count({.tag = tag}, kCase)).count != expected)
      throw std::runtime_error("the count of the jobs with the tag " + tag + " is wrong");
    millis = seconds_since(began) * 1000;
  }
  return median(times);
}

Result<void> work_off(BacklogBoard& board) {
  must(await(board.owner.told, 1, kCase, "the store to open"));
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
  const auto all_ran = [&] { return board.ran >= options.runs; };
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
                           const BacklogOptions& options) {
  const auto began = now_ns();
  // The exit code reports the cluster's health, and these jobs have no worker.
  run_headrace({"status", "--json", "--node", std::move(endpoint)}, output);
  const double millis = seconds_since(began) * 1000;
  const auto shown = nlohmann::json::parse(std::ifstream(output), nullptr, false);
  const nlohmann::json::json_pointer jobs(options.kind == "delayed" ? "/queues/0/delayed"
                                                                    : "/queues/0/queued");
  const std::uint64_t waiting = options.kind == "finished" ? 0 : options.count;
  if (shown.contains("queues") && shown.value(jobs, std::uint64_t{0}) == waiting) return millis;
  return fail(Code::kInternal, "`headrace status` did not show all waiting jobs");
}

Result<void> measure_status(BacklogResult& result, const BacklogOptions& options,
                            const std::string& endpoint, const std::filesystem::path& output) {
  constexpr std::size_t kRuns = 21;
  std::vector<double> times;
  while (times.size() < kRuns) {
    const auto millis = time_status(endpoint, output, options);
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
  if (options.kind == "tagged") {
    board.result.count_unused_tag_ms = time_count(*node, "unused", 0);
    board.result.count_rare_tag_ms = time_count(*node, "rare", std::min(kRareJobs, options.count));
  }
  if (!can_run(options))
    add_backlog(*node, {options.size, options.runs, options.topics}, board.laid);
  board.owner.tell(node->endpoint());
  auto state = await_that([&] { return board.ran > 0; }, kStart, "the first job to run");
  if (state) state = watch(board, options, *node);
  board.result.rss_mb = memory_of(getpid()).value_or(Memory{}).peak_mb;
  if (state) state = node->queues().suspend("default", kCase);
  if (state) state = await_outcomes(*node, false);
  board.over = 1;
  return state;
}

}  // namespace

Result<BacklogOptions> checked(BacklogOptions options) {
  if (std::ranges::count(kBacklogKinds, options.kind) == 0)
    return fail(Code::kInvalid, "unknown kind " + shown(options.kind) + ": --help lists the kinds");
  if (options.runs == 0) options.runs = options.count;
  for (const auto& good :
       {in_range("size", options.size, 0, 10'000), in_range("count", options.count, 1, 50'000'000),
        in_range("runs", options.runs, 1, options.count),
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
  if (options.kind == "finished") owner.keep_results_count = options.count;
  owner.note = [](const NodeNote& note) {
    if (note.code != "job.stranded") print_warning(note);  // The benchmark may leave jobs waiting.
  };
  Shared<BacklogBoard> board;
  const auto steps = options.count + options.runs * (can_run(options) ? 1 : 2);
  const auto tick = [&] {
    const auto done = static_cast<double>(board->laid + board->ran) / static_cast<double>(steps);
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
  if (board->ran > (can_run(options) ? options.count : options.runs))
    return fail(Code::kInternal, "some jobs ran twice");
  return board->result;
}

nlohmann::json to_json(const BacklogOptions& options, const BacklogResult& result) {
  nlohmann::json json{{"size", options.size},
                      {"count", options.count},
                      {"kind", options.kind},
                      {"runs", options.runs},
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
  if (result.count_unused_tag_ms) json["count_unused_tag_ms"] = *result.count_unused_tag_ms;
  if (result.count_rare_tag_ms) json["count_rare_tag_ms"] = *result.count_rare_tag_ms;
  if (result.find_s) json["find_s"] = *result.find_s;
  if (result.runs_beside_find_per_s)
    json["runs_beside_find_per_s"] = *result.runs_beside_find_per_s;
  return json;
}

}  // namespace headrace::bench
