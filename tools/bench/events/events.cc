#include "tools/bench/events/events.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <mutex>
#include <nlohmann/json.hpp>
#include <numeric>
#include <thread>

#include "core/selector/selector.h"
#include "headrace/channel.h"
#include "headrace/limits/events.h"
#include "headrace/limits/messages.h"
#include "headrace/node.h"
#include "tools/bench/limits.h"
#include "tools/bench/meeting.h"
#include "tools/bench/usage.h"

namespace headrace::bench {
namespace {

constexpr unsigned kMaxSubscribers = 64;
constexpr std::uint64_t kMaxEvents = 1'000'000'000;
constexpr Millis kPatience{10'000};  // of a publish
constexpr Millis kSilence{2'000};    // after the last publish: nothing more will come
constexpr Millis kPoll{1};
constexpr char kTopic[] = "bench.events";
constexpr std::uint32_t kMaxRegistrations = limits::kRegistrations;

struct TypedSample {
  static constexpr auto kType = "bench.Sample.v1";
  std::array<char, 100> bytes{};
};

std::string topic_of(std::uint32_t number) { return kTopic + ("." + std::to_string(number)); }

// Of a process that does something, as a difference.
double resident_bytes() {
  const auto memory = memory_of(::getpid());
  return memory ? memory->rss_mb * 1e6 : 0;
}

struct Board {
  MeetingPoint publisher;
  std::atomic<std::uint32_t> registered{0};  // subscribers
  std::atomic<std::uint32_t> published{0};   // all of them
  std::atomic<std::uint64_t> dropped{0};
  std::atomic<std::uint32_t> done{0};  // subscribers
  std::atomic<double> publisher_ns{0}, publish_ns{0}, registration_bytes{0}, known_bytes{0};
  std::array<Tally, kMaxSubscribers> tallies{};
};

Result<void> publish(Board& board, const EventsOptions& options) {
  auto node = board.publisher.open();
  if (!node) return fail(node.error());
  const auto before = resident_bytes();
  board.publisher.tell(node->endpoint());
  const auto last = topic_of(options.topics - 1);
  auto all_there = [&] {
    return board.registered == options.subscribers && node->match_count(last) == options.subscribers;
  };
  if (auto there = await_that(all_there, kStart, "all subscribers to register"); !there) {
    return there;
  }
  board.known_bytes = resident_bytes() - before;
  const std::string payload(options.size, 'x');
  const TypedSample sample;
  ParamSet params;
  if (options.params) params = {{"a", 4}, {"b", "x"}};
  std::vector<std::string> topics;
  for (std::uint32_t i = 0; i < options.topics; ++i) topics.push_back(topic_of(i));
  std::uint64_t dropped = 0;
  const auto per_event = [&](Nanos time) {
    return static_cast<double>(time.count()) / static_cast<double>(options.count);
  };
  const auto cpu = cpu_time();
  const auto own = thread_cpu_time();
  auto topic = topics.begin();
  for (std::uint64_t i = 0; i < options.count; ++i) {
    auto published = options.typed ? Channel<TypedSample>(*topic).publish(*node, sample, kPatience)
                                   : node->publish(*topic, params, payload, kPatience);
    if (!published) return fail(published.error());
    dropped += published->dropped;
    if (++topic == topics.end()) topic = topics.begin();
  }
  board.publish_ns = per_event(thread_cpu_time() - own);
  board.publisher_ns = per_event(cpu_time() - cpu);
  board.dropped = dropped;
  board.published = 1;
  return await(board.done, options.subscribers, kCase, "the subscribers to end");
}

// Until all have come or nothing comes any more; then the time is that of the last seen.
void await_last(const Board& board, const EventsOptions& options, Tally& tally) {
  std::uint64_t seen = 0;
  std::int64_t changed = now_ns();
  while (seen < options.count) {
    std::uint64_t count = tally.count.load(std::memory_order_acquire);
    std::int64_t now = now_ns();
    if (count != seen) {
      seen = count;
      changed = now;
    } else if (board.published != 0 && now - changed > Nanos(kSilence).count()) {
      tally.last_ns = changed;
      return;
    }
    std::this_thread::sleep_for(kPoll);
  }
}

Result<void> subscribe(Board& board, const EventsOptions& options, Tally& tally) {
  auto node = join(board.publisher);
  if (!node) return fail(node.error());
  std::atomic<bool> wrong{false};
  std::mutex counting;  // topics have a callback each, and these run at once
  const auto count = [&](const Event& event) {
    const std::unique_lock lock = options.topics > 1 ? std::unique_lock(counting)
                                                     : std::unique_lock<std::mutex>();
    if (event.payload.size() != options.size) wrong = true;
    // The time before the last is counted: await_last() must not see that one without it.
    if (tally.count.load(std::memory_order_relaxed) + 1 == options.count) tally.end();
    tally.hit();
  };
  const auto count_typed = [&](const TypedSample& sample, const Event& event) {
    if (sample.bytes.back() != 0) wrong = true;
    count(event);
  };
  const auto before = resident_bytes();
  std::vector<Registration> registrations;
  // The last topic comes last: the publisher waits for it.
  const auto all = std::max(options.registrations, options.topics);
  for (std::uint32_t i = 0; i < all; ++i) {
    const auto behind = all - 1 - i;
    const auto callback = behind < options.topics ? std::function<void(const Event&)>(count)
                                                  : [](const Event&) {};
    const auto topic = topic_of(options.topics - 1 - behind % options.topics);
    auto registration = options.typed && behind < options.topics
                            ? Channel<TypedSample>(topic).on(*node, count_typed)
                            : node->on(topic, callback, {.where = options.where});
    if (!registration) return fail(registration.error());
    registrations.push_back(std::move(*registration));
  }
  board.registration_bytes = (resident_bytes() - before) / all;
  ++board.registered;
  await_last(board, options, tally);
  registrations.clear();
  ++board.done;
  if (wrong) return fail(Code::kInternal, "an event of the wrong size came");
  return {};
}

EventsResult result_of(const Board& board, const EventsOptions& options) {
  EventsResult result;
  result.publisher_ns = board.publisher_ns;
  result.publish_ns = board.publish_ns;
  result.registration_bytes = board.registration_bytes;
  const auto all = std::max(options.registrations, options.topics) * options.subscribers;
  result.known_bytes = board.known_bytes / all;
  result.delivered_per_s = rate_of(board.tallies.data(), options.subscribers);
  result.dropped = board.dropped;
  result.lost = options.count * options.subscribers;
  for (unsigned i = 0; i < options.subscribers; ++i) {
    result.per_subscriber.push_back(rate_of(&board.tallies[i], 1));
    result.lost -= std::min<std::uint64_t>(board.tallies[i].count, options.count);
  }
  return result;
}

}  // namespace

Result<EventsOptions> checked(EventsOptions options) {
  if (options.size < 1 || options.size > limits::kEventPayloadBytes) {
    return fail(Code::kInvalid, "size " + std::to_string(options.size) + ": give 1 to " +
                                    std::to_string(limits::kEventPayloadBytes) + " bytes");
  }
  if (options.typed && options.size != sizeof(TypedSample)) {
    return fail(Code::kInvalid, "size " + std::to_string(options.size) +
                                    ": a typed event has 100 bytes; leave out --size");
  }
  if (options.subscribers < 1 || options.subscribers > kMaxSubscribers) {
    return fail(Code::kInvalid, "subscribers " + std::to_string(options.subscribers) +
                                    ": give 1 to " + std::to_string(kMaxSubscribers));
  }
  if (options.topics < 1 || options.topics > kMaxRegistrations ||
      options.registrations > kMaxRegistrations) {
    return fail(Code::kInvalid, "topics " + std::to_string(options.topics) + ", registrations " +
                                    std::to_string(options.registrations) + ": give up to " +
                                    std::to_string(kMaxRegistrations));
  }
  if (auto where = Selector::parse(options.where); !where) return fail(where.error());
  options.params |= !options.where.empty();
  if (options.count == 0) {
    options.count =
        std::max<std::uint64_t>(default_messages(options.size) / options.subscribers, 2);
  }
  if (options.count < 2 || options.count > kMaxEvents) {
    return fail(Code::kInvalid, "count " + std::to_string(options.count) + ": give 2 to " +
                                    std::to_string(kMaxEvents));
  }
  return options;
}

Result<EventsResult> measure_events(const EventsOptions& given, const Progress& progress) {
  auto options = checked(given);
  if (!options) return fail(options.error());
  auto cpu = [&](unsigned role) { return options->pin ? cpu_for(role) : std::nullopt; };
  Shared<Board> board;
  board->publisher.security = Security(options->secure);
  board->publisher.tcp = options->tcp;
  board->publisher.machines = options->machines;
  Crew crew;
  options->machines.enter(0);
  auto started = crew.start("publisher", cpu(0), [&] { return publish(*board, *options); });
  for (unsigned i = 0; started && i < options->subscribers; ++i) {
    options->machines.enter(i + 1);
    started = crew.start("subscriber " + std::to_string(i + 1), cpu(i + 1),
                         [&, i] { return subscribe(*board, *options, board->tallies[i]); });
  }
  if (!started) return fail(started.error());
  auto tick = [&] {
    if (!progress) return;
    std::uint64_t count = 0;
    for (unsigned i = 0; i < options->subscribers; ++i) count += board->tallies[i].count;
    progress("events", static_cast<double>(count) /
                           static_cast<double>(options->count * options->subscribers));
  };
  if (auto ended = crew.wait(kCase, tick); !ended) return fail(ended.error());
  return result_of(*board, *options);
}

nlohmann::json to_json(const EventsOptions& options, const EventsResult& result) {
  return {{"size", options.size},
          {"count", options.count},
          {"subscribers", options.subscribers},
          {"pin", options.pin},
          {"secure", options.secure},
          {"tcp", options.tcp},
          {"params", options.params},
          {"where", options.where},
          {"topics", options.topics},
          {"registrations", std::max(options.registrations, options.topics)},
          {"publisher_ns", result.publisher_ns},
          {"publish_ns", result.publish_ns},
          {"registration_bytes", result.registration_bytes},
          {"known_bytes", result.known_bytes},
          {"delivered_per_s", result.delivered_per_s},
          {"dropped", result.dropped},
          {"lost", result.lost},
          {"per_subscriber", result.per_subscriber}};
}

}  // namespace headrace::bench
