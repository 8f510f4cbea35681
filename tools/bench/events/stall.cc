#include "tools/bench/events/stall.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <optional>
#include <thread>

#include "headrace/limits/messages.h"
#include "headrace/limits/windows.h"
#include "headrace/node.h"
#include "tools/bench/meeting.h"
#include "tools/bench/stats.h"
#include "tools/bench/usage.h"

namespace headrace::bench {
namespace {

constexpr std::uint32_t kMaxRate = 1'000'000;
constexpr std::uint64_t kMaxPhaseEvents = 20'000'000;  // of a phase: some 700 MB of samples
constexpr Millis kShortestStall{100};
constexpr Millis kLongestStall{200'000};
constexpr Millis kStallSilence{2'000};  // after the last publish: nothing more will come
constexpr char kStallTopic[] = "bench.stall";
constexpr char kCaughtUpTopic[] = "bench.caught_up";  // Only the healthy subscriber answers.
constexpr unsigned kSubscribers = 2;

enum Phase : unsigned { kWarmingUp, kWithout, kWith, kAfter, kPhases };

// What each event carries.
struct Stamp {
  std::uint64_t number;
  std::int64_t due_ns;
};

struct StallBoard {
  MeetingPoint publisher;
  std::atomic<std::uint32_t> registered{0};
  std::atomic<pid_t> stopped{0};  // the process that is to be stopped
  std::atomic<std::uint32_t> phase{kWarmingUp};
  std::atomic<std::uint64_t> published{0};
  std::atomic<std::uint32_t> over{0};  // all are published
  std::atomic<std::uint32_t> done{0};  // subscribers
  std::atomic<std::uint64_t> dropped{0}, left_out{0};
};

// How long after it was due each event came to a subscriber; 0: it did not.
using Samples = SharedArray<std::int64_t>;

// The numbers of a phase's events.
struct Numbers {
  std::uint64_t begin, end;
};

Numbers numbers_of(const StallOptions& options, unsigned phase) {
  const auto whole = options.rate * static_cast<std::uint64_t>(options.time.count()) / 1000;
  const auto tenth = whole / 10;
  const std::array<std::uint64_t, kPhases + 1> begins{0, tenth, tenth + whole, tenth + 2 * whole,
                                                      2 * tenth + 2 * whole};
  return {begins[phase], begins[phase + 1]};
}

std::uint64_t events_of(const StallOptions& options) { return numbers_of(options, kAfter).end; }

// SIGSTOP takes effect with a delay, and for each thread at another time.
bool has_stopped(pid_t process) {
  std::error_code gone;
  const auto threads = "/proc/" + std::to_string(process) + "/task";
  for (const auto& thread : std::filesystem::directory_iterator(threads, gone)) {
    std::string status;
    std::getline(std::ifstream(thread.path() / "stat"), status);
    if (status.find(") T ") == std::string::npos) return false;
  }
  return true;
}

class Publisher final {
 public:
  Publisher(StallBoard& board, const StallOptions& options)
      : board_(board), options_(options), payload_(options.size, 'x') {}

  Result<void> run() {
    auto node = Node::open();
    if (!node) return fail(node.error());
    board_.publisher.tell(node->endpoint());
    const auto there = [&] {
      return board_.registered == kSubscribers && node->match_count(kStallTopic) == kSubscribers;
    };
    if (auto ready = await_that(there, kStart, "both to register"); !ready) return ready;
    began_ns_ = now_ns();
    for (unsigned phase = kWarmingUp; phase < kPhases; ++phase) {
      if (auto begun = begin(*node, phase); !begun) return begun;
      if (auto published = publish(*node, numbers_of(options_, phase)); !published) {
        return published;
      }
    }
    board_.over = 1;
    return await(board_.done, kSubscribers, kStart, "the subscribers to end");
  }

 private:
  // The healthy subscriber first catches up, so that no phase is charged with the backlog of the
  // previous one. The events of the phase are due later by the time that this takes.
  Result<void> begin(Node& node, unsigned phase) {
    const auto from_ns = now_ns();
    const auto caught_up = [&] { return node.request(kCaughtUpTopic).has_value(); };
    auto ready = await_that(caught_up, kStart, "the healthy subscriber to catch up");
    board_.phase = phase;
    if (ready && phase == kWith) {
      ::kill(board_.stopped, SIGSTOP);
      ready = await_that([&] { return has_stopped(board_.stopped); }, kStart, "the stop");
    }
    if (phase == kAfter) ::kill(board_.stopped, SIGCONT);
    began_ns_ += now_ns() - from_ns;
    return ready;
  }

  Result<void> publish(Node& node, const Numbers& numbers) {
    for (auto number = numbers.begin; number < numbers.end; ++number) {
      const Stamp stamp{number, began_ns_ + static_cast<std::int64_t>(number * 1'000'000'000 /
                                                                      options_.rate)};
      std::memcpy(payload_.data(), &stamp, sizeof stamp);
      const auto early = stamp.due_ns - now_ns();
      if (early > 0) std::this_thread::sleep_for(Nanos(early));
      const auto published = options_.wait ? node.publish(kStallTopic, {}, payload_)
                                           : node.try_publish(kStallTopic, {}, payload_);
      if (!published) return fail(published.error());
      board_.dropped += published->dropped;
      board_.left_out += kSubscribers - published->destinations;
      ++board_.published;
    }
    return {};
  }

  StallBoard& board_;
  const StallOptions& options_;
  Bytes payload_;
  std::int64_t began_ns_ = 0;
};

Result<void> subscribe(StallBoard& board, const StallOptions& options, bool stopped,
                       Samples& samples) {
  auto node = join(board.publisher);
  if (!node) return fail(node.error());
  std::atomic<std::uint64_t> got{0};
  auto registration = node->on(kStallTopic, [&](const Event& event) {
    Stamp stamp;
    std::memcpy(&stamp, event.payload.data(), sizeof stamp);
    samples[stamp.number] = now_ns() - stamp.due_ns;
    ++got;
  });
  if (!registration) return fail(registration.error());
  std::optional<Registration> answers;
  if (stopped) {
    board.stopped = ::getpid();
  } else {
    auto made = node->on(kCaughtUpTopic, [](const Event& event) { static_cast<void>(event.reply()); });
    if (!made) return fail(made.error());
    answers.emplace(std::move(*made));
  }
  ++board.registered;
  if (auto over = await(board.over, 1, kCase, "the publisher to end"); !over) return over;
  for (auto seen = got.load(); seen < events_of(options); seen = got.load()) {
    const auto more = [&] { return got > seen; };
    if (!await_that(more, kStallSilence, "more")) break;
  }
  ++board.done;
  return {};
}

StallResult::Heard heard(const Samples& samples, const Numbers& numbers) {
  std::vector<std::int64_t> came(samples.begin() + numbers.begin, samples.begin() + numbers.end);
  std::erase(came, 0);
  StallResult::Heard heard;
  heard.lost = numbers.end - numbers.begin - came.size();
  if (came.empty()) return heard;
  const auto micros = [&](double share) {
    return static_cast<double>(percentile(came, share)) / 1e3;
  };
  heard.p50_us = micros(0.50);
  heard.p99_us = micros(0.99);
  heard.p999_us = micros(0.999);
  heard.most_us = micros(1);
  return heard;
}

// When the first of these events came, counted from when the first was due.
double first_ms(const Samples& samples, const Numbers& numbers, std::uint32_t rate) {
  const auto* begin = samples.begin() + numbers.begin;
  const auto* end = samples.begin() + numbers.end;
  const auto* first = std::find_if(begin, end, [](std::int64_t late) { return late != 0; });
  if (first == end) return 0;
  return static_cast<double>(first - begin) * 1e3 / rate + static_cast<double>(*first) / 1e6;
}

nlohmann::json to_json(const StallResult::Heard& heard) {
  return {{"p50_us", heard.p50_us},
          {"p99_us", heard.p99_us},
          {"p999_us", heard.p999_us},
          {"most_us", heard.most_us},
          {"lost", heard.lost}};
}

}  // namespace

Result<StallOptions> checked(StallOptions options) {
  if (options.size < sizeof(Stamp) || options.size > limits::kEventPayloadBytes) {
    return fail(Code::kInvalid, "size " + std::to_string(options.size) + ": give " +
                                    std::to_string(sizeof(Stamp)) + " to " +
                                    std::to_string(limits::kEventPayloadBytes) + " bytes");
  }
  if (options.time < kShortestStall || options.time > kLongestStall) {
    return fail(Code::kInvalid, "seconds: give 0.1 to 200");
  }
  const auto numbers = numbers_of(options, kWith);
  if (options.rate > kMaxRate || numbers.end - numbers.begin < 10 ||
      numbers.end - numbers.begin > kMaxPhaseEvents) {
    return fail(Code::kInvalid, "rate " + std::to_string(options.rate) + ": give up to " +
                                    std::to_string(kMaxRate) + ", and 10 to " +
                                    std::to_string(kMaxPhaseEvents) + " events in that time");
  }
  return options;
}

Result<StallResult> measure_stall(const StallOptions& given, const Progress& progress) {
  auto options = checked(given);
  if (!options) return fail(options.error());
  const auto cpu = [&](unsigned role) { return options->pin ? cpu_for(role) : std::nullopt; };
  const auto all = events_of(*options);
  Shared<StallBoard> board;
  Samples healthy(all), stopped(all);
  Crew crew;
  auto started =
      crew.start("publisher", cpu(0), [&] { return Publisher(*board, *options).run(); });
  if (started) {
    started = crew.start("healthy subscriber", cpu(1),
                         [&] { return subscribe(*board, *options, false, healthy); });
  }
  if (started) {
    started = crew.start("stopped subscriber", cpu(2),
                         [&] { return subscribe(*board, *options, true, stopped); });
  }
  if (!started) return fail(started.error());
  std::array<double, kPhases> most_mb{};
  const auto tick = [&] {
    const unsigned phase = board->phase;
    if (const auto memory = memory_of(crew.pid("publisher"))) {
      most_mb[phase] = std::max(most_mb[phase], memory->rss_mb);
    }
    if (!progress) return;
    progress(phase == kWith ? "one is stopped" : "both hear",
             static_cast<double>(board->published) / static_cast<double>(all));
  };
  if (auto ended = crew.wait(kCase, tick); !ended) return fail(ended.error());
  StallResult result;
  result.without = heard(healthy, numbers_of(*options, kWithout));
  result.with = heard(healthy, numbers_of(*options, kWith));
  result.after = heard(healthy, numbers_of(*options, kAfter));
  if (result.without.p99_us > 0) result.p99_ratio = result.with.p99_us / result.without.p99_us;
  result.dropped = board->dropped;
  result.left_out = board->left_out;
  result.back_ms = first_ms(stopped, numbers_of(*options, kAfter), options->rate);
  result.grown_mb = std::max(0.0, most_mb[kWith] - most_mb[kWithout]);
  return result;
}

nlohmann::json to_json(const StallOptions& options, const StallResult& result) {
  return {{"size", options.size},
          {"rate", options.rate},
          {"seconds", static_cast<double>(options.time.count()) / 1e3},
          {"wait", options.wait},
          {"pin", options.pin},
          {"without_stop", to_json(result.without)},
          {"with_stop", to_json(result.with)},
          {"after_stop", to_json(result.after)},
          {"p99_ratio", result.p99_ratio},
          {"stopped_dropped", result.dropped},
          {"stopped_left_out", result.left_out},
          {"stopped_back_ms", result.back_ms},
          {"publisher_grown_mb", result.grown_mb},
          {"lane_limit_mb", static_cast<double>(limits::kLaneWindowBytes) / 1e6}};
}

}  // namespace headrace::bench
