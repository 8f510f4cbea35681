#include "tools/bench/events/outbox.h"

#include <unistd.h>

#include <cstring>
#include <nlohmann/json.hpp>
#include <thread>

#include "headrace/limits/durable.h"
#include "tools/bench/command/in_range.h"
#include "tools/bench/limits.h"
#include "tools/bench/must.h"
#include "tools/bench/scratch.h"
#include "tools/bench/stats.h"
#include "tools/bench/usage.h"

namespace headrace::bench {
namespace {

constexpr unsigned kMostDestinations = 64;
constexpr const char* kOutboxTopic = "bench.outbox";

struct OutboxBoard {
  MeetingPoint point;
  std::atomic<std::uint32_t> registered{0}, over{0};
  std::array<Tally, kMostDestinations> handled;
  std::atomic<std::uint64_t> lost{0}, repeated{0}, out_of_order{0};
  OutboxResult result;
};

std::uint64_t singles_of(const OutboxOptions& options) {
  return std::min<std::uint64_t>(options.count, 500);
}
std::uint64_t events_of(const OutboxOptions& options) {
  return 2 * (singles_of(options) + options.count);
}

Result<void> be_destination(const OutboxOptions& options, const std::string& data,
                            OutboxBoard& board, Tally& tally) {
  std::vector<bool> seen(events_of(options));
  std::uint64_t next = 0;
  const auto handle = [&](const Event& event) {
    std::uint64_t number = 0;
    std::memcpy(&number, event.payload.data(), sizeof number);
    if (seen.at(number)) return void(++board.repeated);
    seen[number] = true;
    if (number < std::exchange(next, number + 1)) ++board.out_of_order;
    tally.end();
    tally.hit();
  };
  auto node = board.point.wait().and_then(
      [&](const std::string& seed) { return Node::open({.data = data, .join = {seed}}); });
  if (!node) return fail(node.error());
  auto registration = node->on(kOutboxTopic, handle, {.durable = "bench"});
  if (!registration) return fail(registration.error());
  ++board.registered;
  auto over = await_that([&] { return board.over != 0; }, kCase, "the publisher's end", Millis{50});
  board.lost += seen.size() - tally.count;
  return over;
}

// Throws on failure, which ends the publisher's process.
class DurablePublisher final {
 public:
  DurablePublisher(const OutboxOptions& options, std::string data, OutboxBoard& board)
      : options_(options),
        data_(std::move(data)),
        board_(board),
        result_(board.result),
        event_{kOutboxTopic, {}, Bytes(options.size, 'x')} {}

  void run() {
    node_ = must(Node::open({.data = data_}));
    board_.point.tell(node_->endpoint());
    must_reach("the registrations", [&] {
      return board_.registered == options_.destinations &&
             must(node_->outbox().info()).destinations.size() == options_.destinations;
    });
    event_.require = options_.destinations;
    let_wait();
    send_backlog();
    run_through();
    board_.over = 1;
  }

 private:
  double rows() const { return static_cast<double>(options_.count * options_.destinations); }
  const DurableEvent& next() {
    std::memcpy(event_.payload.data(), &published_, sizeof published_);
    ++published_;
    return event_;
  }

  void pipeline() {
    constexpr std::uint64_t kWindow = 8'192;
    answered_ = 0;
    const auto done = [this](const Result<Stored>& stored) {
      if (!stored && !failed_) failed_ = stored.error();
      ++answered_;
    };
    for (std::uint64_t i = 0; i < options_.count; ++i) {
      if (i - answered_ >= kWindow) must_reach("room", [&] { return i - answered_ < kWindow; });
      must(node_->publish_durable_async(next(), done));
    }
    must_reach("the disk", [&] { return answered_ == options_.count; });
    if (failed_) throw std::runtime_error(failed_->message);
  }
  void until_stored() {
    must_reach("the destinations' stores", [&] {
      const auto info = must(node_->outbox().info());
      return info.unrouted == 0 && std::ranges::all_of(info.destinations, [](const auto& one) {
               return one.pending == 0;
             });
    });
  }
  void until_handled() {
    for (unsigned i = 0; i < options_.destinations; ++i)
      must_reach("the callbacks", [&] { return board_.handled[i].count == published_; });
  }

  void let_wait() {
    must(node_->outbox().stop());
    std::vector<double> times;
    while (times.size() < singles_of(options_)) {
      const auto began = now_ns();
      must(node_->publish_durable(next()));
      times.push_back(elapsed(began) * 1e6);
    }
    result_.publish_p50_us = median(times);
    const auto began = now_ns();
    pipeline();
    result_.publishes_per_s = static_cast<double>(options_.count) / elapsed(began);
    result_.waiting_rss_mb = must(memory_of(::getpid())).peak_mb;
  }
  void send_backlog() {
    node_.reset();
    const auto began = now_ns();
    node_ = must(Node::open({.data = data_}));
    const auto opened = now_ns();
    result_.open_ms = elapsed(began) * 1e3;
    until_handled();
    result_.first_row_ms = static_cast<double>(board_.handled[0].first_ns - opened) / 1e6;
    result_.backlog_per_s = rate_of(board_.handled.data(), options_.destinations);
  }
  void run_through() {
    must(node_->publish_durable(next()));  // Waits until the node knows the registrations.
    auto began = now_ns();
    pipeline();
    until_stored();
    result_.stored_per_s = rows() / elapsed(began);
    until_handled();
    result_.handled_per_s = rows() / elapsed(began);
    std::vector<double> times;
    while (published_ < events_of(options_)) {
      began = now_ns();
      must(node_->publish_durable(next()));
      until_handled();
      times.push_back(static_cast<double>(board_.handled[0].last_ns - began) / 1e3);
    }
    result_.handled_p50_us = median(times);
    node_.reset();
    for (const auto& file : std::filesystem::directory_iterator(data_ + "/db"))
      result_.store_mb += static_cast<double>(file.file_size()) / 1e6;
  }

  const OutboxOptions& options_;
  const std::string data_;
  OutboxBoard& board_;
  OutboxResult& result_;
  DurableEvent event_;
  std::uint64_t published_ = 0;
  std::atomic<std::uint64_t> answered_{0};
  std::optional<Error> failed_;
  std::optional<Node> node_;  // Destroyed before the members that its callbacks use.
};

}  // namespace

Result<OutboxOptions> checked(OutboxOptions options) {
  for (const auto& good : {in_range("size", options.size, 8, limits::kDurablePayloadBytes),
                           in_range("count", options.count, 2, 100'000'000),
                           in_range("destinations", options.destinations, 1, kMostDestinations),
                           check_directory(options.directory)}) {
    if (!good) return fail(good.error());
  }
  return options;
}

Result<OutboxResult> measure_outbox(const OutboxOptions& options, const Progress& progress) {
  const auto syncs =
      measure_fdatasync({.disk_time = Millis{300}, .directory = options.directory}, progress);
  if (!syncs) return fail(syncs.error());
  const auto scratch = Scratch::make(options.directory);
  if (!scratch) return fail(scratch.error());
  const Shared<OutboxBoard> board;
  Crew crew;
  auto good = crew.start("publisher", {}, [&]() -> Result<void> {
    DurablePublisher(options, (*scratch)->file("publisher"), *board).run();
    return {};
  });
  for (unsigned i = 0; good && i < options.destinations; ++i) {
    const auto name = "destination-" + std::to_string(i + 1);
    good = crew.start(name, {}, [&] {
      return be_destination(options, (*scratch)->file(name), *board, board->handled[i]);
    });
  }
  const auto tick = [&] {
    if (progress)
      progress("durable events", static_cast<double>(board->handled[0].count) /
                                     static_cast<double>(events_of(options)));
  };
  if (good) good = crew.wait(kCase, tick);
  if (!good) return fail(good.error());
  OutboxResult result = board->result;
  result.fdatasync_us = 1e6 / *syncs;
  result.lost = board->lost;
  result.repeated = board->repeated;
  result.out_of_order = board->out_of_order;
  if (result.lost + result.repeated + result.out_of_order == 0) return result;
  return fail(Code::kInternal,
              "events were lost, repeated or out of order: " + to_json(options, result).dump());
}

nlohmann::json to_json(const OutboxOptions& options, const OutboxResult& result) {
  return {{"size", options.size},
          {"count", options.count},
          {"destinations", options.destinations},
          {"directory", options.directory.string()},
          {"publishes_per_s", result.publishes_per_s},
          {"publish_p50_us", result.publish_p50_us},
          {"fdatasync_us", result.fdatasync_us},
          {"waiting_rss_mb", result.waiting_rss_mb},
          {"open_ms", result.open_ms},
          {"first_row_ms", result.first_row_ms},
          {"backlog_per_s", result.backlog_per_s},
          {"stored_per_s", result.stored_per_s},
          {"handled_per_s", result.handled_per_s},
          {"handled_p50_us", result.handled_p50_us},
          {"store_mb", result.store_mb},
          {"lost", result.lost},
          {"repeated", result.repeated},
          {"out_of_order", result.out_of_order}};
}

}  // namespace headrace::bench
