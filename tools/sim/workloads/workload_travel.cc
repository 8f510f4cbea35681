// A queue of the cluster that moves, and owners that hand their jobs over or retire.
#include <array>

#include "core/engine/store_parts.h"
#include "tools/sim/world.h"

namespace headrace::sim {
namespace {

std::optional<Headway> headway_in(const Result<Answer>& answer) {
  Headway headway;
  if (answer && call::from_bytes(std::get<Bytes>(*answer), headway)) return headway;
  return {};
}

}  // namespace

// Runs until all owners know the queue: nothing is promised before.
void World::prepare_travel() {
  static constexpr std::array kTypes{"unordered", "ordered", "keyed"};
  const std::uint64_t concurrency =
      random_.chance(scenario_.quick > 0 ? 0.8 : 0.5) ? 1 + random_.below(3) : 1000;
  ledger_.expect_travel({concurrency});
  const ParamSet options{{"scope", plant_ == Plant::kForgetsScope ? "owner" : "cluster"},
                         {"topics", "work.*"},
                         {"type", kTypes.at(random_.below(kTypes.size()))},
                         {"concurrency", concurrency},
                         {"lease", 2 + random_.below(4)}};
  const auto knows = [this](const auto& one) {
    return !one->plan().has_store || (one->plan().is_set && scenario_.creations > 0) ||
           (one->up() && one->peer()->owner()->queues().find(kSharedQueue) != nullptr);
  };
  Machine& first = scenario_.creations > 0
                       ? machine(some(1, scenario_.owners - 1))
                       : machine(set_ && random_.chance(0.7) ? 0 : some(0, scenario_.owners - 1));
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
  plan_setbacks();
}

void World::plan_setbacks() {
  for (unsigned i = 0; i < scenario_.cancelled_moves; ++i) {
    const auto to = some(0, scenario_.owners - 1);
    const auto begins = moment();
    events_.at(begins, [this, to] { move_queue(to, to, false); });
    // Some are cancelled before a job has left, some while a transfer batch is under way.
    events_.at(begins + Millis{random_.between(1, random_.chance(0.5) ? 100 : 2000)}, [this] {
      for (MachineNumber asked = 0; asked < scenario_.owners; ++asked) cancel_move(asked);
    });
  }
  for (unsigned i = 0; i < scenario_.full_disks; ++i) {
    Machine& full = machine(some(0, scenario_.owners - 1));
    const auto from = moment();
    events_.at(from, [&full] { full.set_room(false); });
    events_.at(from + Millis{random_.between(1, 5000)}, [&full] { full.set_room(true); });
  }
  for (unsigned i = 0; i < scenario_.repeated_adds; ++i)
    events_.at(moment(), [this] { repeat_some_add(); });
  for (unsigned i = 0; i < scenario_.interrupted_hand_overs; ++i) {
    const auto from = some(0, scenario_.owners - 1);
    const auto heir = random_.chance(0.5) ? "" : machine(some(0, scenario_.owners - 1)).id().hex();
    const auto begins = moment();
    const MonoTime ends = begins + Millis{random_.between(1, 3000)};
    events_.at(begins, [=, this] { hand_over_until(from, heir, ends); });
    events_.at(begins, [=, this] { add_unique_twice(from, ends - begins); });
  }
}

void World::hand_over_until(MachineNumber number, const std::string& heir, MonoTime end) {
  using Step = call::HandOver::Step;
  const auto left = end - events_.now();
  const auto step = left <= Nanos{} ? Step::kStay : left < Millis{300} ? Step::kPress : Step::kGo;
  if (!machine(number).up()) return;
  machine(number).request(call::HandOver{step, heir}, [](const auto&) {});
  if (step != Step::kStay)
    events_.after(Millis{40}, [=, this] { hand_over_until(number, heir, end); });
}

void World::cancel_move(MachineNumber asked) {
  if (!machine(asked).up()) return;
  machine(asked).request(
      call::MoveQueue{.name = kSharedQueue, .step = call::MoveQueue::Step::kCancel},
      [](const auto&) {});
}

// At the node that took it. The ledger finds a second job as one id that is stored twice.
void World::repeat_some_add() {
  if (ledger_.jobs().empty()) return;
  const auto& tracked = ledger_.jobs().at(random_.below(ledger_.jobs().size()));
  if (tracked.adder >= machines_.size()) return;  // A client has added this job.
  Machine& at = machine(tracked.adder);
  if (tracked.call != Ledger::AddState::kAdded || !at.plan().has_store || !at.up()) return;
  NewJob job = new_job(tracked.plan, {});
  job.id = tracked.id;
  at.request(call::AddJobs{true, {job}}, [this, id = *job.id](const Result<Answer>& answer) {
    // The answer of a set does not count the repeats.
    if (answer ? set_ || std::get<Added>(*answer).is_repeat(0)
               : answer.error().code != Code::kInvalid)
      return;
    ledger_.broken(Check::kAnswers, "the repeated add of " + id.hex() + " is not the same job");
  });
}

void World::move_queue(MachineNumber asked, MachineNumber to, bool force) {
  if (!machine(asked).up()) return;
  trace_.detail(events_.now(), "m" + std::to_string(asked) + " is asked to move the queue to m" +
                                   std::to_string(to) + (force ? " by force" : ""));
  const auto is_answered = std::make_shared<bool>(false);
  if (force) {
    ledger_.force_begins();
    await_force([this, asked, is_answered, life = machine(asked).incarnation()] {
      return *is_answered || !machine(asked).up() || machine(asked).incarnation() != life;
    });
  }
  machine(asked).request(
      call::MoveQueue{{}, kSharedQueue, machine(to).id(), force},
      [this, asked, to, is_answered](const Result<Answer>& answer) {
        *is_answered = true;
        const auto home = headway_in(answer).value_or(Headway{}).node;
        // The home may be a set that has been dissolved.
        if (asked == to && home != machine(to).id() && ledger_.machine_of(home) < scenario_.owners)
          move_queue(ledger_.machine_of(home), to, false);
      });
}

void World::await_force(const std::function<bool()>& is_made) {
  std::set<std::uint64_t> versions;
  std::set<NodeId> writers;
  bool is_known = is_made();
  for (MachineNumber at = 0; is_known && at < scenario_.owners; ++at) {
    if (gone_[at]) continue;
    is_known = machine(at).up();
    const auto* home =
        is_known ? machine(at).peer()->store()->settings.find("$home.shared") : nullptr;
    versions.insert(home != nullptr ? home->stamp.counter : 0);
    writers.insert(home != nullptr ? home->stamp.node : NodeId{});
  }
  if (is_known && versions.size() == 1 && writers.size() == 1) return ledger_.force_ends();
  events_.after(Millis{500}, [this, is_made] { await_force(is_made); });
}

// Through crashes, too. Who retires does not give up.
void World::depart(MachineNumber number, bool retire, unsigned asked) {
  using Step = call::HandOver::Step;
  constexpr unsigned kPressFrom = 5, kGivesUp = 150, kForEver = 5000;
  Machine& at = machine(number);
  gone_[number] = has_retired(at);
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

}  // namespace headrace::sim
