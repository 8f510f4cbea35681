#include "tools/bench/cluster/restart.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <thread>

#include "tools/bench/jobs/ledger.h"
#include "tools/bench/meeting.h"
#include "tools/bench/process.h"

namespace headrace::bench {
namespace {

constexpr char kRestartTopic[] = "bench.restart";
constexpr char kNumber[] = "number";
constexpr std::size_t kOwner = 1;       // its place
constexpr std::size_t kConsumers = 10;  // the first places, but for the owner's
constexpr unsigned kParallel = 16;      // so that one alone keeps up
constexpr Millis kRun{50};
constexpr Millis kBetweenAdds{4};
constexpr Millis kBefore{2'000};     // jobs run for so long before the kill
constexpr Millis kSettleAfter{1'000};  // and when all know all again
constexpr Millis kRestartTimeout{60'000};  // for that, and for the last outcomes

bool passed(std::int64_t since_ns, Millis time) {
  return since_ns != 0 && now_ns() - since_ns >= Nanos(time).count();
}

// The last of `all` to know says when.
void know(Spread::Change& change, std::size_t all) {
  if (++change.know == all) change.known_ns = now_ns();
}

// What one node sees of the others. Used by one thread.
class Witness final {
 public:
  Witness(Restart& restart, const Node& node, std::size_t place, std::size_t nodes)
      : restart_(restart), node_(node), nodes_(nodes), gone_(place == 0) {}
  ~Witness() { restart_.false_deaths += static_cast<std::uint32_t>(mourned_.size()); }
  Witness(const Witness&) = delete;
  Witness& operator=(const Witness&) = delete;

  // Looks at most so often that all of them together are no load, and often enough to see who is
  // taken for dead before that is refuted.
  void look() {
    if (!passed(looked_ns_, Millis{10} + Millis{nodes_ / 2})) return;
    looked_ns_ = now_ns();
    std::size_t alive = 0;
    for (const auto& member : node_.members()) {
      alive += member.state == "alive" ? 1 : 0;
      if (member.id == restart_.first) {
        look_at_first(member);
      } else if (member.state == "dead") {
        mourned_.insert(member.id);
      }
    }
    if (!back_ && anew_ && alive == nodes_) {
      back_ = true;
      know(restart_.started, nodes_);
    }
  }

 private:
  void look_at_first(const Member& first) {
    const Incarnation second = restart_.second_life;
    anew_ = second != 0 && first.incarnation >= second;
    if (gone_ || !(anew_ || first.state == "dead")) return;
    gone_ = true;
    know(restart_.killed, nodes_ - 1);
  }

  Restart& restart_;
  const Node& node_;
  const std::size_t nodes_;
  std::int64_t looked_ns_ = 1;
  bool gone_;  // the first life; the first node itself has no say in that
  bool anew_ = false;
  bool back_ = false;
  std::set<NodeId> mourned_;
};

Ledger ledger_of(Node& owner) {
  const auto add = [&owner](JobSpec spec) -> Result<JobId> {
    auto job = owner.jobs().add(std::move(spec));
    if (!job) return fail(job.error());
    return job->id();
  };
  return {add, [&owner](const JobId& id) { return owner.jobs().get(id); }};
}

JobSpec job_number(std::size_t number) {
  JobSpec spec;
  spec.topic = kRestartTopic;
  spec.params.set(kNumber, number);
  return spec;
}

Result<Consumer> run_jobs(Restart& restart, Node& node) {
  const auto run = [&restart](RunningJob& job) {
    const auto number = job.params().get<std::size_t>(kNumber);
    if (!number || *number >= kRestartJobs) return JobOutcome::cancel("a parameter was changed");
    ++restart.runs[*number];
    std::this_thread::sleep_for(kRun);
    return JobOutcome::ok(++restart.all_runs);
  };
  return node.consume(kRestartTopic, run, {.parallel = kParallel});
}

Result<void> add_jobs(Restart& restart, Node& node, Witness& witness) {
  auto ledger = ledger_of(node);
  const auto began = now_ns();
  restart.adding_ns = began;
  Result<void> state;
  const auto until = [&](const auto& reached, const char* what) {
    const auto look = [&] {
      witness.look();
      return reached() || !state;
    };
    auto done = await_that(look, kRestartTimeout, what, kBetweenAdds);
    return state ? done : state;
  };
  const auto add_due = [&] {
    const auto due = static_cast<std::size_t>((now_ns() - began) / Nanos(kBetweenAdds).count());
    while (state && ledger.size() < std::min(due, kRestartJobs)) {
      state = ledger.add(job_number(ledger.size()));
    }
    if (auto read = ledger.read_on(); state && !read) state = fail(read.error());
    return passed(restart.started.known_ns, kSettleAfter);
  };
  if (auto again = until(add_due, "all to know all again"); !again) return again;
  const auto ended = [&] {
    auto all = ledger.read_on();
    if (!all) state = fail(all.error());
    return all && *all;
  };
  // Whether it came in time or not: the audit says how many are missing.
  if (auto all = until(ended, "the last outcomes"); !state) return all;
  if (auto good = ledger.audit(); !good) return good;
  const auto repeated = [](const auto& runs) { return runs > 1; };
  restart.result.jobs = static_cast<std::uint32_t>(ledger.size());
  restart.result.repeated =
      static_cast<std::uint32_t>(std::count_if(restart.runs.begin(), restart.runs.end(), repeated));
  restart.result.slowest_job_ms = static_cast<double>(ledger.slowest().count()) / 1e3;
  restart.over = 1;
  return {};
}

double between(const Spread::Change& change) {
  return static_cast<double>(change.known_ns - change.made_ns) / 1e6;
}

}  // namespace

Result<void> live_twice(Restart& restart, Millis away, const std::function<Result<void>()>& life) {
  {
    Crew first;
    if (auto begun = first.start("first life", std::nullopt, life); !begun) return begun;
    while (!passed(restart.adding_ns, kBefore)) {
      if (auto runs = first.running(); !runs) return fail(runs.error());
      std::this_thread::sleep_for(Millis{1});
    }
    restart.killed.made_ns = now_ns();
  }  // which kills it
  std::this_thread::sleep_for(away);
  restart.started.made_ns = now_ns();
  Crew second;
  if (auto begun = second.start("second life", std::nullopt, life); !begun) return begun;
  return second.wait(kCase);
}

Result<void> tell_second_life(Restart& restart, const Node& first) {
  const auto tell = [&] {
    const auto members = first.members();  // the node itself first, once it has begun
    if (members.empty()) return false;
    restart.second_life = members.front().incarnation;
    return true;
  };
  return await_that(tell, kRestartTimeout, "the first node to begin again");
}

Result<void> bear(Restart& restart, Node& node, std::size_t place, std::size_t nodes) {
  std::optional<Consumer> consumer;
  if (place != kOwner && place <= kConsumers) {
    auto consumes = run_jobs(restart, node);
    if (!consumes) return fail(consumes.error());
    consumer = std::move(*consumes);
  }
  if (place == 0 && !restart.is_second_life()) restart.first = node.id();
  ++restart.ready;
  const auto all = static_cast<std::uint32_t>(nodes);
  if (auto there = await(restart.ready, all, kRestartTimeout, "all nodes"); !there) return there;
  Witness witness(restart, node, place, nodes);
  if (place == kOwner) return add_jobs(restart, node, witness);
  const auto over = [&] {
    witness.look();
    return restart.over != 0;
  };
  return await_that(over, kCase, "the last jobs", Millis{10});
}

RestartResult result_of(const Restart& restart) {
  auto result = restart.result;
  result.gone_ms = between(restart.killed);
  result.back_ms = between(restart.started);
  result.false_deaths = restart.false_deaths;
  return result;
}

nlohmann::json to_json(const RestartResult& result) {
  return {{"restart_gone_ms", result.gone_ms},
          {"restart_back_ms", result.back_ms},
          {"restart_false_deaths", result.false_deaths},
          {"jobs_added", result.jobs},
          {"jobs_repeated", result.repeated},
          {"slowest_job_ms", result.slowest_job_ms}};
}

}  // namespace headrace::bench
