#include "tools/bench/jobs/travel.h"

#include <cstring>
#include <nlohmann/json.hpp>

#include "headrace/limits/messages.h"
#include "tools/bench/command/in_range.h"
#include "tools/bench/jobs/jobs_producer.h"
#include "tools/bench/must.h"
#include "tools/bench/scratch.h"

namespace headrace::bench {
namespace {

constexpr unsigned kTravelPhases = 4;

struct TravelBoard {
  MeetingPoint point;
  std::atomic<std::uint64_t> ran{0}, wrong{0};
  std::atomic<std::uint32_t> consumes{0}, over{0};
  TravelResult result;
};

std::uint64_t number_in(const RunningJob& job) {
  std::uint64_t number = 0;
  std::memcpy(&number, job.payload().data(), sizeof number);
  return number;
}

void run_travelled(const TravelOptions& options, TravelBoard& board) {
  std::vector<bool> seen(kTravelPhases * options.count);
  auto node = must(join(board.point));
  const auto consumer = must(node.consume("bench.flowing", [&](RunningJob& job) {
    if (seen.at(number_in(job))) ++board.wrong;
    seen[number_in(job)] = true;
    ++board.ran;
    return JobOutcome::ok();
  }));
  board.consumes = 1;
  must(await_that([&] { return board.over != 0; }, kCase, "the owners' end", Millis{50}));
}

class TwoOwners final {
 public:
  TwoOwners(const TravelOptions& options, const Scratch& scratch, TravelBoard& board)
      : options_(options),
        board_(board),
        home_(must(Node::open({.name = "home", .data = scratch.file("home")}))),
        other_(must(Node::open(
            {.name = "other", .data = scratch.file("other"), .join = {home_.endpoint()}}))) {}

  void run() {
    auto queues = home_.queues();
    must(queues.set("flowing", {{"topics", "bench.flowing"}, {"scope", "cluster"}}));
    must(queues.set("moved",
                    {{"topics", "bench.moved"}, {"scope", "cluster"}, {"type", "ordered"}}));
    must(queues.set("left", {{"topics", "bench.left"}, {"type", "ordered"}}));
    board_.point.tell(home_.endpoint());
    must_reach("the queues",
               [&] { return board_.consumes != 0 && other_.settings().get("$queue.left"); });
    TravelResult& result = board_.result;
    result.at_home_per_s = flow(home_);
    result.elsewhere_per_s = flow(other_);
    result.move_s = shift("bench.moved", [&] { must(queues.move("moved", "other")); });
    result.retire_s = shift("bench.left", [&] { must(home_.hand_over({.retire = true})); });
    board_.over = 1;
  }

 private:
  void add(Node& at, const char* topic) {
    const auto producer = producer_of(at);
    Pipeline pipeline(*producer, 8'192);
    JobSpec spec{.topic = topic, .payload = Bytes(options_.size, 'x')};
    for (const auto end = added_ + options_.count; added_ < end; ++added_) {
      std::memcpy(spec.payload.data(), &added_, sizeof added_);
      must(pipeline.add(spec));
    }
    must(pipeline.finish());
  }
  void until_run() {
    must_reach("the runs", [&] { return board_.ran >= added_; });
  }
  double flow(Node& at) {
    const auto began = now_ns();
    add(at, "bench.flowing");
    until_run();
    return static_cast<double>(options_.count) / elapsed(began);
  }
  double shift(const char* topic, const std::function<void()>& to_other) {
    add(home_, topic);
    const auto began = now_ns();
    to_other();
    const double took = elapsed(began);
    if (must(other_.jobs().count({.topic = topic})).count != options_.count) ++board_.wrong;
    const auto consumer = must(other_.consume(topic, [&](RunningJob& job) {
      if (number_in(job) != board_.ran++) ++board_.wrong;
      return JobOutcome::ok();
    }));
    until_run();
    return took;
  }

  const TravelOptions& options_;
  TravelBoard& board_;
  Node home_, other_;
  std::uint64_t added_ = 0;
};

}  // namespace

Result<TravelOptions> checked(TravelOptions options) {
  for (const auto& good :
       {in_range("size", options.size, 8, limits::kJobPayloadBytes),
        in_range("count", options.count, 1, 10'000'000), check_directory(options.directory)}) {
    if (!good) return fail(good.error());
  }
  return options;
}

Result<TravelResult> measure_travel(const TravelOptions& options, const Progress& progress) {
  const auto scratch = Scratch::make(options.directory);
  if (!scratch) return fail(scratch.error());
  const Shared<TravelBoard> board;
  Crew crew;
  auto good = crew.start("owners", {}, [&]() -> Result<void> {
    TwoOwners(options, **scratch, *board).run();
    return {};
  });
  if (good) {
    good = crew.start("worker", {}, [&]() -> Result<void> {
      run_travelled(options, *board);
      return {};
    });
  }
  const auto all = kTravelPhases * options.count;
  const auto tick = [&] {
    if (progress) progress("jobs", static_cast<double>(board->ran) / static_cast<double>(all));
  };
  if (good) good = crew.wait(kCase, tick);
  if (!good) return fail(good.error());
  if (board->wrong == 0 && board->ran == all) return board->result;
  return fail(Code::kInternal, "jobs were lost, repeated or out of order");
}

nlohmann::json to_json(const TravelOptions& options, const TravelResult& result) {
  return {{"size", options.size},
          {"count", options.count},
          {"directory", options.directory.string()},
          {"at_home_per_s", result.at_home_per_s},
          {"elsewhere_per_s", result.elsewhere_per_s},
          {"elsewhere_to_home", result.elsewhere_per_s / result.at_home_per_s},
          {"move_s", result.move_s},
          {"retire_s", result.retire_s}};
}

}  // namespace headrace::bench
