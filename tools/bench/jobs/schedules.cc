#include "tools/bench/jobs/schedules.h"

#include <unistd.h>

#include <nlohmann/json.hpp>
#include <thread>

#include "core/base/words.h"
#include "core/calendar/calendar.h"
#include "headrace/limits/fields.h"
#include "nodes/threads/clock.h"
#include "nodes/zones/zones.h"
#include "tools/bench/command/in_range.h"
#include "tools/bench/must.h"
#include "tools/bench/scratch.h"
#include "tools/bench/stats.h"
#include "tools/bench/usage.h"

namespace headrace::bench {
namespace {

constexpr const char* kNightly = "0 3 29 2 *";  // Rarely due during a measurement.
constexpr const char* kZone = "Europe/Berlin";
constexpr Millis kApart{20};

struct SchedulesBoard {
  MeetingPoint point;
  std::atomic<std::uint32_t> steps{0};  // of both nodes together
  std::atomic<std::int64_t> moment{0};  // in microseconds
  std::array<SchedulesResult, 2> results;
};

double seconds_since(WallTime time) {
  return std::chrono::duration<double>(runtime::wall_now() - time).count();
}

class Keeper final {
 public:
  static constexpr unsigned kSteps = 6;

  Keeper(const SchedulesOptions& options, const Scratch& scratch, SchedulesBoard& board,
         unsigned number)
      : options_(options),
        board_(board),
        result_(board.results.at(number)),
        first_(number == 0),
        name_(first_ ? "first" : "second"),
        node_(must(Node::open({.name = name_,
                               .data = scratch.file(name_),
                               .join = first_ ? std::vector<std::string>{}
                                              : std::vector{must(board.point.wait())}}))) {}

  void run() {
    if (first_) board_.point.tell(node_.endpoint());
    must(node_.schedules().set(
        name_, {{kNightly}, JobSpec{"bench.rare"}}));  // Waits until the node may change schedules.
    meet();
    const auto began = now_ns();
    set_all({kNightly});
    result_.set_per_s = static_cast<double>(own()) / elapsed(began);
    meet();
    const auto lead = Millis{2000} + 3 * Micros{(now_ns() - began) / 1000};
    if (first_) board_.moment = (runtime::wall_now() + lead).time_since_epoch().count();
    meet();
    fire_all(WallTime{Micros{board_.moment}});
    meet();
    if (first_) fire_one();
    if (first_) add_by_hand();
    meet();
    check();
    meet();
  }

 private:
  std::uint64_t own() const { return options_.count / 2 + (first_ ? options_.count % 2 : 0); }
  void meet() {
    ++board_.steps;
    ++steps_;
    must(await_that([&] { return board_.steps >= 2 * steps_; }, kCase, "the other node",
                    Millis{20}));
  }
  void set_all(const std::vector<std::string>& when) {
    for (std::uint64_t i = 0; i < own(); ++i)
      must(node_.schedules().set(name_ + std::to_string(i),
                                 {when, JobSpec{"bench.due", {{"n", i}}}, {}, kZone}));
  }
  void fire_all(WallTime moment) {
    set_all({kNightly, "at " + format_rfc3339(moment)});
    if (runtime::wall_now() >= moment)
      throw std::runtime_error("the disk has become too slow to set all in time");
    result_.rss_mb = must(memory_of(::getpid())).rss_mb;
    std::this_thread::sleep_until(moment);
    must(await_that([&] { return must(node_.jobs().count({.topic = "bench.due"})).count >= own(); },
                    kCase, "the jobs", Millis{10}));
    result_.all_added_s = seconds_since(moment);
  }
  void fire_one() {
    std::vector<std::pair<WallTime, double>> runs;
    std::vector<double> fired;
    std::atomic<std::uint64_t> ran{0};
    {
      const auto consumer = must(node_.consume("bench.often", [&](RunningJob& job) {
        const auto due = job.params().get<WallTime>("$due").value();
        runs.emplace_back(due, 1e3 * seconds_since(due));
        fired.push_back(std::chrono::duration<double, std::milli>(job.added() - due).count());
        ++ran;
        return JobOutcome::ok();
      }));
      const auto first = runtime::wall_now() + Millis{1000};
      must(node_.schedules().set(
          "often", {.when = {"every " + format_duration(kApart)},
                    .job = JobSpec{"bench.often"},
                    .catch_up = CatchUp::kAll,
                    .overlap = Overlap::kAllow,
                    .first = first,
                    .last = first + kApart * static_cast<int>(options_.firings - 1)}));
      must(await_that([&] { return ran >= options_.firings; }, kCase, "the firings", Millis{100}));
    }
    std::vector<double> late;
    for (const auto& [due, millis] : runs) {
      if (due != runs.front().first + kApart * std::ssize(late))
        throw std::runtime_error("a time is missing, or came twice");
      late.push_back(millis);
    }
    result_.fired_p99_ms = percentile(fired, 0.99);
    result_.started_p50_ms = percentile(late, 0.5);
    result_.started_p99_ms = percentile(late, 0.99);
  }
  void add_by_hand() {
    std::vector<double> late;
    for (auto due = runtime::wall_now(); late.size() < options_.firings;) {
      std::this_thread::sleep_until(due += kApart);
      const auto job = must(node_.jobs().add({"bench.by_hand"}));
      late.push_back(1e3 * seconds_since(due));
    }
    result_.by_hand_p99_ms = percentile(late, 0.99);
  }
  void check() {
    const auto once = [](const ScheduleInfo& one) {
      return one.spec.job && one.spec.job->topic == "bench.due" && one.counts.fired == 1;
    };
    const auto all_once = [&] {
      return static_cast<std::uint64_t>(
                 std::ranges::count_if(must(node_.schedules().list()), once)) == options_.count;
    };
    must(await_that(all_once, kCase, "one firing of each", Millis{200}));
    if (must(node_.jobs().count({.topic = "bench.due"})).count != own())
      throw std::runtime_error("there are jobs too many");
  }

  const SchedulesOptions& options_;
  SchedulesBoard& board_;
  SchedulesResult& result_;
  const bool first_;
  const std::string name_;
  Node node_;
  unsigned steps_ = 0;
};

Result<double> micros_for_next() {
  constexpr int kTimes = 100'000;
  const auto times = runtime::find_zone(kZone).and_then(
      [](const auto& zone) { return calendar::Calendar::parse({"0 3 * * mon-fri"}, zone); });
  if (!times) return fail(times.error());
  const auto now = runtime::wall_now();
  const auto began = now_ns();
  for (int i = 0; i < kTimes; ++i) HEADRACE_CHECK(times->next(now + std::chrono::minutes{i}) > now);
  return 1e6 * elapsed(began) / kTimes;
}

}  // namespace

Result<SchedulesOptions> checked(SchedulesOptions options) {
  for (const auto& good :
       {in_range("count", options.count, 2, limits::kSettings - 100),
        in_range("firings", options.firings, 1, 10'000), check_directory(options.directory)}) {
    if (!good) return fail(good.error());
  }
  return options;
}

Result<SchedulesResult> measure_schedules(const SchedulesOptions& options,
                                          const Progress& progress) {
  const auto scratch = Scratch::make(options.directory);
  if (!scratch) return fail(scratch.error());
  const Shared<SchedulesBoard> board;
  Crew crew;
  for (const unsigned number : {0U, 1U}) {
    const auto started = crew.start(number == 0 ? "first" : "second", {}, [&]() -> Result<void> {
      Keeper(options, **scratch, *board, number).run();
      return {};
    });
    if (!started) return fail(started.error());
  }
  const auto tick = [&] {
    if (progress) progress("schedules", board->steps / (2.0 * Keeper::kSteps));
  };
  return crew.wait(kCase, tick).and_then(micros_for_next).map([&](double next_us) {
    const auto& [first, second] = board->results;
    return SchedulesResult{std::min(first.set_per_s, second.set_per_s),
                           next_us,
                           std::max(first.rss_mb, second.rss_mb),
                           std::max(first.all_added_s, second.all_added_s),
                           first.fired_p99_ms,
                           first.started_p50_ms,
                           first.started_p99_ms,
                           first.by_hand_p99_ms};
  });
}

nlohmann::json to_json(const SchedulesOptions& options, const SchedulesResult& result) {
  return {{"count", options.count},
          {"firings", options.firings},
          {"directory", options.directory.string()},
          {"set_per_s", result.set_per_s},
          {"next_us", result.next_us},
          {"rss_mb", result.rss_mb},
          {"all_added_s", result.all_added_s},
          {"fired_p99_ms", result.fired_p99_ms},
          {"started_p50_ms", result.started_p50_ms},
          {"started_p99_ms", result.started_p99_ms},
          {"by_hand_p99_ms", result.by_hand_p99_ms}};
}

}  // namespace headrace::bench
