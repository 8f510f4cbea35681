// What the operators of a simulated world do to its queues and jobs.
#include <algorithm>
#include <array>

#include "tools/sim/world.h"

namespace headrace::sim {

ParamSet World::plan_options() {
  static constexpr std::array kTypes{"unordered", "ordered", "round_robin", "keyed"};
  static constexpr std::array kTopics{"work.b", "work.*", "work.>"};
  ParamSet options{{"type", kTypes.at(random_.below(kTypes.size()))},
                   {"topics", kTopics.at(random_.below(kTopics.size()))}};
  for (const char* limit :
       {"parallel", "concurrency", "hwm", "weight", "lease", "aging", "time_limit"}) {
    if (random_.chance(0.3)) options.set(limit, 1 + random_.below(5));
  }
  if (random_.chance(0.2)) options.set("rate", 5 + random_.below(300));
  if (random_.chance(0.1)) options.set("max_length", 5).set("overflow", "drop_oldest");
  return options.set("prefer_adder", random_.chance(0.2));
}

void World::set_queue(ParamSet options) {
  Machine& at = machine(some(0, scenario_.owners - 1));
  if (at.up())
    at.request(
        call::ChangeQueue{{}, call::ChangeQueue::How::kReplace, "second", std::move(options)},
        [](const auto&) {});
}

// From any machine.
void World::stop_some_job() {
  const auto owner = some(0, scenario_.owners - 1);
  call::ChangeJobs stop{machine(owner).id()};
  std::vector<std::pair<Tag, std::uint64_t>> unfinished;
  const auto& image = machine(owner).shadow().synced();
  for (const auto& tracked : ledger_.jobs()) {
    const auto* row = tracked.id ? image.find(*tracked.id) : nullptr;
    if (row != nullptr && !is_terminal(row->state))
      unfinished.emplace_back(tracked.plan.tag, image.numbers.at(row->id));
  }
  Machine& at = machine(some(0, scenario_.nodes - 1));
  if (unfinished.empty() || !at.up()) return;
  const auto chosen = unfinished[random_.below(unfinished.size())];
  stop.numbers = {chosen.second};
  if (chosen.first % 2 == 0) stop.kill_after = chosen.first % 5 * 500;
  at.request(std::move(stop), [this, tag = chosen.first](const Result<Answer>& answer) {
    ledger_.job(tag).stopped |= answer && std::get<ChangedJobs>(*answer).count == 1;
  });
}

// From any machine. The jobs may have started, finished or left when the call arrives.
void World::change_some_jobs() {
  const Machine& owner = machine(some(0, scenario_.owners - 1));
  call::ChangeJobs change{.owner = owner.id(), .how = call::ChangeJobs::How::kAmend};
  for (const auto& [number, row] : owner.shadow().synced().jobs) {
    if (!is_terminal(row.state)) change.numbers.push_back(number);
  }
  std::ranges::sort(change.numbers);
  const double share = random_.unit();
  std::erase_if(change.numbers, [&](std::uint64_t) { return !random_.chance(share); });
  change.numbers.resize(std::min(change.numbers.size(), limits::kChangedJobs));
  change.run_now = random_.chance(0.3);
  if (!change.run_now || random_.chance(0.5))
    change.priority = static_cast<std::uint8_t>(random_.below(10));
  if (Machine& at = machine(some(0, scenario_.nodes - 1)); at.up())
    at.request(std::move(change), [](const auto&) {});
}

void World::plan_operations() {
  if (scenario_.standstills) return;
  if (scenario_.operations == 0 && scenario_.changes == 0 && !travels() && random_.chance(0.3)) {
    events_.after(Millis{400}, [this] { set_queue({{"topics", "work.b"}}); });
  }
  for (unsigned i = 0; i < scenario_.operations; ++i) {
    events_.at(moment(),
               [this] { random_.chance(0.25) ? set_queue(plan_options()) : stop_some_job(); });
  }
  constexpr unsigned kChanges = 30;
  for (unsigned i = 0; i < kChanges && (scenario_.operations > 0 || travels()); ++i)
    events_.at(moment(), [this] { change_some_jobs(); });
}

}  // namespace headrace::sim
