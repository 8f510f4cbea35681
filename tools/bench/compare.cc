#include "tools/bench/compare.h"

#include <functional>
#include <nlohmann/json.hpp>

#include "core/base/utf8.h"
#include "tools/bench/events/events.h"
#include "tools/bench/jobs/jobs.h"
#include "tools/bench/events/latency.h"
#include "tools/bench/limits.h"
#include "tools/bench/events/outbox.h"
#include "tools/bench/scratch.h"
#include "tools/bench/stats.h"

namespace headrace::bench {
namespace {

constexpr unsigned kMaxRounds = 100;
constexpr unsigned kFanOut = 8;
constexpr unsigned kBatch = 1000;

// What one side did in a round.
struct Measured {
  double figure = 0;
  std::optional<double> p99_us{};
};

using Measure = std::function<Result<Measured>(const CompareOptions&, const Progress&)>;

struct Sides {
  std::string_view what, headrace_figure, limit_figure;
  Measure headrace, limit;
  bool in_plain_run = true, in_secure_run = true;
};

Result<Measured> rate(const Result<double>& result) {
  if (!result) return fail(result.error());
  return Measured{*result};
}

Result<Measured> events_of(const CompareOptions& options, unsigned subscribers,
                         const Progress& progress, bool typed = false) {
  EventsOptions events;
  events.typed = typed;
  events.size = options.size;
  events.count = options.count;
  events.subscribers = subscribers;
  events.pin = true;
  events.secure = options.secure;
  events.tcp = options.tcp;
  auto result = measure_events(events, progress);
  if (!result) return fail(result.error());
  return Measured{result->delivered_per_s};
}

LimitsOptions limits_of(const CompareOptions& options) {
  LimitsOptions limits;
  limits.size = options.size;
  limits.messages = options.count;
  limits.directory = options.directory;
  limits.secure = options.secure;
  return limits;
}

Result<Measured> latency_of(const CompareOptions& options, const Progress& progress) {
  LatencyOptions latency;
  latency.size = options.size;
  if (options.count > 0) latency.count = static_cast<std::uint32_t>(options.count);
  latency.pin = true;
  latency.secure = options.secure;
  latency.tcp = options.tcp;
  auto result = measure_latency(latency, progress);
  if (!result) return fail(result.error());
  return Measured{result->p50_us, result->p99_us};
}

Result<Measured> round_trip_of(const CompareOptions& options, const Progress& progress) {
  auto limits = limits_of(options);
  limits.messages = 0;
  if (options.count > 0) limits.round_trips = static_cast<std::uint32_t>(options.count);
  auto result = measure_round_trip(limits, progress);
  if (!result) return fail(result.error());
  return Measured{result->p50_us, result->p99_us};
}

JobsOptions jobs_of(const CompareOptions& options) {
  JobsOptions jobs;
  jobs.size = options.size;
  if (options.count > 0) jobs.count = options.count;
  jobs.directory = options.directory;
  jobs.secure = options.secure;
  return jobs;
}

Result<Measured> adds_of(const CompareOptions& options, const Progress& progress) {
  return rate(measure_adds(jobs_of(options), progress));
}

Result<Measured> adds_and_runs_of(const CompareOptions& options, const Progress& progress) {
  return rate(measure_adds_and_runs(jobs_of(options), progress));
}

Result<Measured> publishes_of(const CompareOptions& options, const Progress& progress) {
  OutboxOptions outbox{.size = options.size, .directory = options.directory};
  if (options.count > 0) outbox.count = options.count;
  return checked(outbox)
      .and_then([&](const OutboxOptions& good) { return measure_outbox(good, progress); })
      .map([](const OutboxResult& result) { return Measured{result.publishes_per_s}; });
}

// The puts are of 200 bytes and for a time, whatever the size and count of jobs.
Result<Measured> puts_of(const CompareOptions& options, const Progress& progress) {
  LimitsOptions limits;
  limits.directory = options.directory;
  return rate(measure_leveldb(limits, kBatch, progress));
}

const std::vector<Sides>& all_sides() {
  static const std::vector<Sides> kAll{
      {"events", "delivered_per_s", "zmq_push_pull_per_s",
       [](const auto& options, const auto& progress) { return events_of(options, 1, progress); },
       [](const auto& options, const auto& progress) {
         return rate(measure_push_pull(limits_of(options), progress));
       }},
      {"fanout", "delivered_per_s", "zmq_pub_sub_8_per_s",
       [](const auto& options, const auto& progress) {
         return events_of(options, kFanOut, progress);
       },
       // Its messages are told for all subscribers together.
       [](const auto& options, const auto& progress) {
         auto limits = limits_of(options);
         limits.messages *= kFanOut;
         return rate(measure_pub_sub(limits, kFanOut, progress));
       }},
      {"typed", "typed_per_s", "untyped_per_s",
       [](const auto& options, const auto& progress) { return events_of(options, 1, progress, true); },
       [](const auto& options, const auto& progress) { return events_of(options, 1, progress); }},
      {"latency", "p50_us", "zmq_rtt_p50_us", latency_of, round_trip_of},
      // An owner's own adds cross no link, so a secure comparison also runs the jobs.
      {.what = "jobs", .headrace_figure = "adds_per_s", .limit_figure = "leveldb_sync_1000_per_s",
       .headrace = adds_of, .limit = puts_of, .in_secure_run = false},
      {.what = "jobs", .headrace_figure = "both_per_s", .limit_figure = "leveldb_sync_1000_per_s",
       .headrace = adds_and_runs_of, .limit = puts_of, .in_plain_run = false},
      {.what = "outbox", .headrace_figure = "publishes_per_s",
       .limit_figure = "leveldb_sync_1000_per_s", .headrace = publishes_of, .limit = puts_of,
       .in_secure_run = false},
  };
  return kAll;
}

const Sides* find_sides(const CompareOptions& options) {
  for (const auto& sides : all_sides()) {
    const bool fits = options.secure ? sides.in_secure_run : sides.in_plain_run;
    if (fits && sides.what == options.what) return &sides;
  }
  return nullptr;
}

CompareRound round_of(const Measured& headrace, const Measured& limit, const Measured& plain) {
  CompareRound round{{headrace.figure, limit.figure, plain.figure}};
  if (headrace.p99_us && limit.p99_us) {
    round.p99_us = {*headrace.p99_us, *limit.p99_us, plain.p99_us.value_or(0)};
  }
  return round;
}

CompareRound medians_of(const std::vector<CompareRound>& rounds) {
  const auto middle = [&](const auto& figure_of) {
    std::vector<double> headrace, limit, plain;
    for (const auto& round : rounds) {
      const CompareFigure& figure = figure_of(round);
      headrace.push_back(figure.headrace);
      limit.push_back(figure.limit);
      plain.push_back(figure.plain);
    }
    return CompareFigure{median(headrace), median(limit), median(plain)};
  };
  CompareRound medians{middle([](const auto& round) -> auto& { return round.figure; })};
  if (rounds.front().p99_us) {
    medians.p99_us = middle([](const auto& round) -> auto& { return *round.p99_us; });
  }
  return medians;
}

}  // namespace

Result<CompareOptions> checked(CompareOptions options) {
  if (find_sides(options) == nullptr) {
    return fail(Code::kInvalid,
                "cannot compare " + shown(options.what) +
                    (options.secure ? " with --secure: give events, typed, fanout, latency or jobs"
                                    : ": give events, typed, fanout, latency, jobs or outbox"));
  }
  if (options.tcp && (options.what == "jobs" || options.what == "outbox")) {
    return fail(Code::kInvalid,
                "cannot compare " + options.what + " with --tcp: give events, typed, fanout or latency");
  }
  if (options.rounds < 1 || options.rounds > kMaxRounds) {
    return fail(Code::kInvalid, "rounds " + std::to_string(options.rounds) + ": give 1 to 100");
  }
  if (auto good = check_directory(options.directory); !good) return fail(good.error());
  return options;
}

Result<CompareResult> measure_compare(const CompareOptions& given, const Progress& progress) {
  auto options = checked(given);
  if (!options) return fail(options.error());
  const auto* sides = find_sides(*options);
  CompareResult result;
  CompareOptions plain_options = *options;
  plain_options.secure = false;
  const double steps_in_round = options->secure ? 3 : 2;
  const double steps = steps_in_round * options->rounds;
  for (unsigned round = 0; round < options->rounds; ++round) {
    unsigned next_step = 0;
    auto side = [&](std::string_view who) -> Progress {
      if (!progress) return {};
      return [&, who, step = next_step++](std::string_view, double done) {
        progress(std::string(who) + ", round " + std::to_string(round + 1),
                 (steps_in_round * round + step + done) / steps);
      };
    };
    auto ours = sides->headrace(*options, side("Headrace"));
    if (!ours) return fail(ours.error());
    Result<Measured> plain = Measured{};
    if (options->secure) plain = sides->headrace(plain_options, side("Headrace with plain links"));
    if (!plain) return fail(plain.error());
    auto theirs = sides->limit(*options, side("limit"));
    if (!theirs) return fail(theirs.error());
    result.rounds.push_back(round_of(*ours, *theirs, *plain));
  }
  result.medians = medians_of(result.rounds);
  return result;
}

nlohmann::json to_json(const CompareOptions& options, const CompareResult& result) {
  const auto& [figure, p99_us] = result.medians;
  nlohmann::json json{{"what", options.what},
                      {"rounds", options.rounds},
                      {"size", options.size},
                      {"count", options.count},
                      {"directory", options.directory.string()},
                      {"secure", options.secure},
                      {"tcp", options.tcp},
                      {"ratio", figure.ratio()},
                      {"headrace", figure.headrace},
                      {"limit", figure.limit},
                      {"every_round", nlohmann::json::array()}};
  if (const auto* sides = find_sides(options)) {
    json["headrace_figure"] = sides->headrace_figure;
    json["limit_figure"] = sides->limit_figure;
  }
  if (p99_us) {
    json["p99_ratio"] = p99_us->ratio();
    json["p99_headrace"] = p99_us->headrace;
    json["p99_limit"] = p99_us->limit;
  }
  if (options.secure) {
    json["plain"] = figure.plain;
    json["plain_ratio"] = figure.plain_ratio();
    if (p99_us) {
      json["p99_plain"] = p99_us->plain;
      json["p99_plain_ratio"] = p99_us->plain_ratio();
    }
  }
  for (const auto& round : result.rounds) {
    nlohmann::json row{{"headrace", round.figure.headrace}, {"limit", round.figure.limit}};
    if (round.p99_us) {
      row["p99_headrace"] = round.p99_us->headrace;
      row["p99_limit"] = round.p99_us->limit;
    }
    if (options.secure) {
      row["plain"] = round.figure.plain;
      if (round.p99_us) row["p99_plain"] = round.p99_us->plain;
    }
    json["every_round"].push_back(std::move(row));
  }
  return json;
}

}  // namespace headrace::bench
