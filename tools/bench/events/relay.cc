#include "tools/bench/events/relay.h"

#include <fstream>
#include <future>
#include <nlohmann/json.hpp>
#include <random>
#include <thread>

#include "headrace/limits/durable.h"
#include "nodes/database/drivers.h"
#include "nodes/database/relay.h"
#include "tools/bench/command/in_range.h"
#include "tools/bench/events/relay_table.h"
#include "tools/bench/must.h"
#include "tools/bench/scratch.h"
#include "tools/bench/stats.h"

namespace headrace::bench {
namespace {

struct RelayBoard {
  MeetingPoint point;
  std::atomic<std::uint32_t> registered{0}, over{0}, out_of_turn{0};
  Tally handled;
  RelayResult result;
};

Result<void> be_relay_destination(const std::string& data, RelayBoard& board) {
  auto node = must(Node::open({.data = data, .join = {must(board.point.wait())}}));
  const auto handle = [&](const Event& event) {
    const bool numbered = !event.params.empty();  // Rows of concurrent writers have no order.
    if (numbered && event.params.get<std::uint64_t>("n") != board.handled.count.load())
      ++board.out_of_turn;
    board.handled.end();
    board.handled.hit();
  };
  const auto registration = must(node.on(kRelayTopic, handle, {.durable = "bench"}));
  ++board.registered;
  return await_that([&] { return board.over != 0; }, kCase, "the relay's end", Millis{50});
}

// Throws on failure, which ends the relay's process.
class RelayingNode final {
 public:
  RelayingNode(const RelayOptions& options, const Scratch& scratch, RelayBoard& board)
      : options_(options), board_(board), node_(must(Node::open({.data = scratch.file("relay")}))) {
    std::ofstream(scratch.file("outbox.db")).close();
    for (const auto& url : {"sqlite:" + scratch.file("outbox.db"), options.postgresql}) {
      if (url.empty()) continue;
      urls_.push_back(url);
      tables_.push_back(std::make_unique<BenchTable>(url, "outbox", options.batch));
    }
  }

  void run() {
    board_.point.tell(node_.endpoint());
    must_reach("the registration", [&] {
      return board_.registered != 0 && !must(node_.outbox().info()).destinations.empty();
    });
    auto first = next();
    first.require = 1;  // Waits until the node knows the registration.
    must(node_.publish_durable(first));
    std::array<std::vector<double>, 4> rates;
    for (unsigned round = 0; round < options_.rounds; ++round) {
      rates[0].push_back(rate([&] { in_batches(&RelayingNode::publish); }));
      rates[1].push_back(rate([&] { in_batches(&RelayingNode::transact); }));
      for (std::size_t i = 0; i < tables_.size(); ++i) rates[2 + i].push_back(relay(*tables_[i]));
    }
    board_.result = {median(rates[0]), median(rates[1])};
    for (std::size_t i = 0; i < tables_.size(); ++i) {
      const auto times = singles(*tables_[i]);
      board_.result.databases[i] = {median(rates[2 + i]), median(times), percentile(times, 0.99),
                                    times.front()};
      if (options_.writers > 0) writers(urls_[i], board_.result.databases[i]);
    }
    board_.over = 1;
  }

 private:
  DurableEvent next() {
    return {.topic = kRelayTopic,
            .params = {{"n", made_++}},
            .payload = Bytes(options_.size, '\0'),
            .id = EventId::from_halves(random_(), random_())};
  }
  void until_handled() {
    must_reach("the callbacks", [&] { return board_.handled.count >= made_; });
  }
  double rate(const std::function<void()>& work) {
    const auto began = now_ns();
    work();
    const double per_s = static_cast<double>(options_.count) / elapsed(began);
    until_handled();
    return per_s;
  }

  void in_batches(void (RelayingNode::*way)(std::uint64_t)) {
    for (std::uint64_t done = 0; done < options_.count; done += options_.batch)
      (this->*way)(std::min<std::uint64_t>(options_.batch, options_.count - done));
  }
  void publish(std::uint64_t count) {
    const auto last = std::make_shared<std::promise<Result<Stored>>>();
    while (--count > 0) must(node_.publish_durable_async(next(), [](const Result<Stored>&) {}));
    must(node_.publish_durable_async(
        next(), [last](const Result<Stored>& done) { last->set_value(done); }));
    must(last->get_future().get());
  }
  void transact(std::uint64_t count) {
    auto all = must(node_.transaction());
    while (count-- > 0) must(all.publish(next()));
    must(all.commit());
  }

  double relay(BenchTable& table) {
    table.insert(std::exchange(made_, made_ + options_.count), options_.count, options_.size);
    return rate([&] {
      if (must(database::relay_once(node_, table.source.connect, table.options, true)) !=
          options_.count)
        throw std::runtime_error("not all rows were relayed");
    });
  }
  std::jthread start_relay(BenchTable& table) {
    return std::jthread([&](const std::stop_token& stop) {
      database::run_relay(node_, table.source.connect, table.options, stop);
    });
  }
  void writers(const std::string& url, RelayResult::OfDatabase& figures) {
    BenchTable table(url, "relayed", options_.batch), like(url, "like", options_.batch);
    const auto write = [&](BenchTable& to) {
      return to.write_concurrently(options_.writers, options_.write_time, options_.size);
    };
    std::vector<double> alone, relayed, ratios;
    for (unsigned round = 0; round < options_.rounds; ++round) {
      alone.push_back(write(like).per_s);
      const auto relay = start_relay(table);
      must(node_.outbox().stop());  // the subscriber's work is no cost of the relay
      const auto written = write(table);
      must(node_.outbox().start());
      made_ += written.rows;
      until_handled();
      relayed.push_back(written.per_s);
      ratios.push_back(relayed.back() / std::max(alone.back(), 1.0));
    }
    figures.commits_per_s = median(relayed);
    figures.commits_alone_per_s = median(alone);
    figures.writers_ratio = median(ratios);
  }
  std::vector<double> singles(BenchTable& table) {
    const auto relay = start_relay(table);
    std::this_thread::sleep_for(options_.idle);
    std::vector<double> times;
    while (times.size() < options_.singles) {
      std::this_thread::sleep_for(Micros{random_() % 100'000});  // anywhere between two polls
      const auto began = now_ns();
      table.insert(made_++, 1, options_.size);
      until_handled();
      times.push_back(static_cast<double>(board_.handled.last_ns - began) / 1e6);
    }
    return times;
  }

  const RelayOptions& options_;
  RelayBoard& board_;
  Node node_;
  std::vector<std::string> urls_;
  std::vector<std::unique_ptr<BenchTable>> tables_;
  std::mt19937_64 random_{std::random_device{}()};
  std::uint64_t made_ = 0;
};

}  // namespace

Result<RelayOptions> checked(RelayOptions options) {
  if (!options.postgresql.empty()) {
    const auto source = database::to_source(options.postgresql);
    if (!source) return fail(source.error());
    if (source->dialect != database::Dialect::kPostgresql)
      return fail(Code::kInvalid, "--postgresql: give postgresql://USER@HOST/NAME");
  }
  for (const auto& good :
       {in_range("size", options.size, 0, limits::kDurablePayloadBytes),
        in_range("count", options.count, 1, 10'000'000),
        in_range("batch", options.batch, 1, database::kMostBatch),
        in_range("rounds", options.rounds, 1, 100), in_range("singles", options.singles, 1, 10'000),
        in_range("writers", options.writers, 0, 1'000), check_directory(options.directory)}) {
    if (!good) return fail(good.error());
  }
  return options;
}

Result<RelayResult> measure_relay(const RelayOptions& options, const Progress& progress) {
  const auto scratch = Scratch::make(options.directory);
  if (!scratch) return fail(scratch.error());
  const Shared<RelayBoard> board;
  Crew crew;
  auto good = crew.start("relay", {}, [&]() -> Result<void> {
    RelayingNode(options, **scratch, *board).run();
    return {};
  });
  if (good) {
    good = crew.start("destination", {}, [&] {
      return be_relay_destination((*scratch)->file("destination"), *board);
    });
  }
  const auto all = options.count * options.rounds * (options.postgresql.empty() ? 3 : 4);
  const auto tick = [&] {
    if (progress)
      progress("rows",
               std::min(1.0, static_cast<double>(board->handled.count) / static_cast<double>(all)));
  };
  if (good) good = crew.wait(kCase, tick);
  if (!good) return fail(good.error());
  if (board->out_of_turn != 0)
    return fail(Code::kInternal, "rows were lost, repeated or out of order");
  return board->result;
}

nlohmann::json to_json(const RelayOptions& options, const RelayResult& result) {
  nlohmann::json report{
      {"size", options.size},
      {"count", options.count},
      {"batch", options.batch},
      {"rounds", options.rounds},
      {"singles", options.singles},
      {"idle_s", std::chrono::duration<double>(options.idle).count()},
      {"writers", options.writers},
      {"write_seconds", std::chrono::duration<double>(options.write_time).count()},
      {"directory", options.directory.string()},
      {"publish_per_s", result.publish_per_s},
      {"transaction_per_s", result.transaction_per_s}};
  for (std::size_t i = 0; i < (options.postgresql.empty() ? 1 : 2); ++i) {
    const std::string name = i == 0 ? "sqlite" : "postgresql";
    const auto& figures = result.databases[i];
    report[name + "_per_s"] = figures.per_s;
    report[name + "_ratio"] = figures.per_s / result.publish_per_s;
    report[name + "_p50_ms"] = figures.p50_ms;
    report[name + "_p99_ms"] = figures.p99_ms;
    report[name + "_after_idle_ms"] = figures.after_idle_ms;
    if (options.writers == 0) continue;
    report[name + "_commits_per_s"] = figures.commits_per_s;
    report[name + "_commits_alone_per_s"] = figures.commits_alone_per_s;
    report[name + "_writers_ratio"] = figures.writers_ratio;
  }
  return report;
}

}  // namespace headrace::bench
