#include "tools/bench/jobs/turns.h"

#include <nlohmann/json.hpp>

#include "core/job/owner/job_owner.h"
#include "core/store/memory_store.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/node.h"
#include "tools/bench/command/in_range.h"
#include "tools/bench/meeting.h"
#include "tools/bench/scratch.h"
#include "tools/bench/stats.h"

namespace headrace::bench {
namespace {

constexpr std::uint32_t kSingles = 1000;
constexpr std::uint32_t kBurst = 20'000;
constexpr std::chrono::hours kTomorrow{24};

std::string topic_of(const TurnsOptions& options, std::uint32_t n) {
  n %= options.topics;
  return "bench." + std::to_string(n % options.patterns) + "." + std::to_string(n);
}
std::string pattern_of(const TurnsOptions& options, std::uint32_t n) {
  return "bench." + std::to_string(n % options.patterns) + ".>";
}

// A job owner with a simulated disk and simulated consumers.
class PlayedOwner final {
 public:
  explicit PlayedOwner(const TurnsOptions& options) : options_(options) {
    HEADRACE_CHECK(owner_.open(turn_, **store_.snapshot()));
    for (std::uint32_t i = 0; i < options.consumers; ++i) {
      owner_.consumers().set_consumers(turn_, node(i), 1, {{1, pattern_of(options, i), 1}});
    }
  }

  void add(std::uint32_t first, std::uint32_t count, Micros delay = {}) {
    std::vector<NewJob> jobs;
    for (auto n = first; n < first + count; ++n) {
      jobs.push_back({.topic = topic_of(options_, n),
                      .not_before = turn_.wall + delay,
                      .payload = Bytes(100, 'x')});
    }
    owner_.admission().add(turn_, std::move(jobs), false,
                           [](const auto& ids) { HEADRACE_CHECK(ids); });
  }
  void give_credit() {
    wire::WindowState state;
    state.session = {1, 1};
    state.sender = 1;
    state.limit = limits::kHighWaterMark;
    for (std::uint32_t i = 0; i < options_.consumers; ++i)
      owner_.consumers().on_state(turn_, node(i), 1, {1, "default"}, state);
  }
  // Runs one turn, and returns its duration in microseconds.
  double turn(const std::function<void()>& input, Millis later = {}) {
    turn_.at({turn_.mono + later, turn_.wall + later});
    const auto began = now_ns();
    for (const auto& continuation : std::exchange(due_, {})) continuation(turn_);
    input();
    if (owner_.next_timer(turn_) <= turn_.mono) owner_.tick(turn_);
    owner_.end_turn(turn_);
    auto output = turn_.end();
    const auto took = now_ns() - began;
    for (const auto& commit : output.commits) HEADRACE_CHECK(store_.write(commit.batch, true));
    for (auto& [after, continuation] : output.later) due_.push_back(std::move(continuation));
    for (const auto& read : output.reads) due_.push_back(read.task(**store_.snapshot()));
    return static_cast<double>(took) / 1000;
  }
  bool busy() const { return !due_.empty(); }
  std::uint64_t dispatched() const { return owner_.counts().dispatched; }

 private:
  static NodeId node(std::uint32_t n) { return NodeId::from_halves(n + 2, 1); }

  const TurnsOptions& options_;
  MemoryStore store_;
  Random random_{1};
  Turn turn_{{MonoTime{kTomorrow}, WallTime{kTomorrow}}};
  job::JobOwner owner_{random_, {NodeId::from_halves(1, 1), 1}, [](Turn&, const job::Job&) {}};
  std::vector<Continuation> due_;
};

Result<void> measure_logic(const TurnsOptions& options, TurnsResult& result) {
  PlayedOwner owner(options);
  const auto burst = std::min(kBurst, options.consumers * 1000);
  owner.turn([&] { owner.add(0, options.topics, kTomorrow); });
  owner.turn([&] { owner.add(0, burst); });
  std::vector<double> turns{owner.turn([&] { owner.give_credit(); })};
  while (owner.busy()) turns.push_back(owner.turn([] {}));
  for (const auto took : turns) result.handed_out_us += took / burst;
  for (int i = 0; i < 10; ++i) turns.push_back(owner.turn([] {}, Millis{100}));
  result.longest_turn_ms = percentile(turns, 1) / 1000;
  turns.clear();
  for (std::uint32_t i = 0; i < kSingles; ++i)
    turns.push_back(owner.turn([&] { owner.add(i * 7919, 1); }));
  result.one_job_turn_p50_us = percentile(turns, 0.5);
  result.one_job_turn_p99_us = percentile(turns, 0.99);
  if (owner.dispatched() == burst + kSingles) return {};
  return fail(Code::kInvalid,
              "the consumers of these topics have no room for all jobs: give more topics");
}

Result<void> measure_trip(const TurnsOptions& options, const std::string& data,
                          TurnsResult& result) {
  NodeOptions owner;
  owner.data = data;
  auto node = Node::open(std::move(owner));
  if (!node) return fail(node.error());
  const auto tomorrow = std::chrono::floor<Micros>(std::chrono::system_clock::now()) + kTomorrow;
  std::vector<JobSpec> jobs;
  for (std::uint32_t n = 0; n < options.topics; ++n)
    jobs.push_back({.topic = topic_of(options, n), .not_before = tomorrow});
  if (auto added = node->jobs().add_many(std::move(jobs), kCase); !added)
    return fail(added.error());
  std::vector<Consumer> consumers;
  for (std::uint32_t n = 0; n < options.patterns; ++n) {
    auto consumer =
        node->consume(pattern_of(options, n), [](RunningJob&) { return JobOutcome::ok(); });
    if (!consumer) return fail(consumer.error());
    consumers.push_back(std::move(*consumer));
  }
  std::vector<double> trips;
  for (std::uint32_t i = 0; i < kSingles; ++i) {
    const auto began = now_ns();
    auto job =
        node->jobs().add({.topic = topic_of(options, i * 7919), .level = Level::kOs}, kStart);
    if (!job) return fail(job.error());
    if (auto ended = job->result(kStart); !ended) return fail(ended.error());
    trips.push_back(static_cast<double>(now_ns() - began) / 1000);
  }
  result.trip_p50_us = percentile(trips, 0.5);
  return {};
}

}  // namespace

Result<TurnsOptions> checked(TurnsOptions options) {
  for (const auto& good :
       {in_range("topics", options.topics, 1, limits::kAddMany),
        in_range("patterns", options.patterns, 1, limits::kConsumers),
        in_range("consumers", options.consumers, options.patterns, limits::kMembers),
        check_directory(options.directory)}) {
    if (!good) return fail(good.error());
  }
  return options;
}

Result<TurnsResult> measure_turns(const TurnsOptions& options, const Progress&) {
  const auto scratch = Scratch::make(options.directory);
  if (!scratch) return fail(scratch.error());
  TurnsResult result;
  auto state = measure_logic(options, result);
  if (state) state = measure_trip(options, (*scratch)->file("owner"), result);
  if (!state) return fail(state.error());
  return result;
}

nlohmann::json to_json(const TurnsOptions& options, const TurnsResult& result) {
  return {{"topics", options.topics},
          {"patterns", options.patterns},
          {"consumers", options.consumers},
          {"directory", options.directory.string()},
          {"one_job_turn_p50_us", result.one_job_turn_p50_us},
          {"one_job_turn_p99_us", result.one_job_turn_p99_us},
          {"handed_out_us", result.handed_out_us},
          {"longest_turn_ms", result.longest_turn_ms},
          {"trip_p50_us", result.trip_p50_us}};
}

}  // namespace headrace::bench
