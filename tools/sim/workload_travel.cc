// A queue of the cluster that moves, and owners that hand their jobs over or retire.
#include <array>

#include "core/job/job_owner.h"
#include "tools/sim/world.h"

namespace headrace::sim {
namespace {

constexpr const char* kSharedQueue = "shared";

std::optional<Headway> headway_in(const Result<Answer>& answer) {
  Headway headway;
  if (answer && call::from_bytes(std::get<Bytes>(*answer), headway)) return headway;
  return {};
}

}  // namespace

// Runs until all owners know the queue: nothing is promised before.
void World::prepare_travel() {
  static constexpr std::array kTypes{"unordered", "ordered", "keyed"};
  const std::uint64_t concurrency = random_.chance(0.5) ? 1 + random_.below(3) : 1000;
  ledger_.expect_travel({scenario_.forces > 0, concurrency});
  const ParamSet options{{"scope", plant_ == Plant::kForgetsScope ? "owner" : "cluster"},
                         {"topics", "work.*"},
                         {"type", kTypes.at(random_.below(kTypes.size()))},
                         {"concurrency", concurrency},
                         {"lease", 2 + random_.below(4)}};
  const auto knows = [](const auto& one) {
    return !one->plan().has_store ||
           (one->up() && one->peer()->owner()->queues().find(kSharedQueue) != nullptr);
  };
  Machine& first = machine(some(0, scenario_.owners - 1));
  while (!std::ranges::all_of(machines_, knows)) {
    if (first.up())
      first.request(call::ChangeQueue{{}, {}, kSharedQueue, options}, [](const auto&) {});
    events_.run_until(events_.now() + std::chrono::seconds{1});
  }
  events_.run_until(events_.now() + 2 * scenario_.disk.stalled);
  for (unsigned i = 0; i < scenario_.moves + scenario_.forces; ++i) {
    const auto to = some(0, scenario_.owners - 1);
    events_.at(moment(), [this, to, force = i < scenario_.forces] { move_queue(to, to, force); });
  }
  // The first one stays.
  for (MachineNumber number = 1; number < scenario_.owners; ++number) {
    if (!random_.chance(scenario_.departing)) continue;
    ++adds_waiting_;
    events_.at(moment(), [this, number] { depart(number, random_.chance(0.6), 0); });
  }
}

void World::move_queue(MachineNumber asked, MachineNumber to, bool force) {
  if (!machine(asked).up()) return;
  trace_.detail(events_.now(), "m" + std::to_string(asked) + " is asked to move the queue to m" +
                                   std::to_string(to) + (force ? " by force" : ""));
  machine(asked).request(call::MoveQueue{{}, kSharedQueue, machine(to).id(), force},
                         [this, asked, to](const Result<Answer>& answer) {
                           const auto home = headway_in(answer).value_or(Headway{}).node;
                           if (asked == to && !home.is_zero() && home != machine(to).id())
                             move_queue(ledger_.machine_of(home), to, false);
                         });
}

// Through crashes, too. Who retires does not give up.
void World::depart(MachineNumber number, bool retire, unsigned asked) {
  using Step = call::HandOver::Step;
  constexpr unsigned kPressFrom = 5, kGivesUp = 150, kForEver = 5000;
  Machine& at = machine(number);
  gone_[number] = at.has_retired();
  const bool over = retire ? gone_[number] || asked == kForEver : asked == kGivesUp;
  if (at.up()) {
    const auto step = over ? Step::kStay : asked < kPressFrom ? Step::kGo : Step::kPress;
    at.request(call::HandOver{step, {}, retire}, [this, number](const Result<Answer>& answer) {
      const auto headway = headway_in(answer);
      if (!headway || !headway->awaited.empty() || headway->jobs == 0) return;
      events_.after(Millis{random_.between(1, 300)}, [this, number] { end(number, false); });
    });
  }
  if (!over) {
    return events_.after(Millis{random_.between(10, 200)},
                         [this, number, retire, asked] { depart(number, retire, asked + 1); });
  }
  --adds_waiting_;
  if (gone_[number]) {
    ledger_.retired.insert(at.id());
    at.kill();
  }
  if (asked == kForEver) ledger_.broken(Check::kAllDone, "a node cannot retire");
}

// Results stay with an owner that retires.
bool World::ended_at_retired(const JobId& id) {
  return std::ranges::any_of(machines_, [&](const auto& one) {
    const auto* row = one->shadow().written().find(id);
    return row != nullptr && !row->moved && is_terminal(row->state) && one->is_retiring();
  });
}

}  // namespace headrace::sim
