// Which workers of a simulated world are leaves, and the scenario `farm`.
#include "core/base/random_id.h"
#include "tools/sim/checks/leaf_views.h"
#include "tools/sim/world.h"

namespace headrace::sim {
namespace {

constexpr std::chrono::seconds kFarmResumesWithin{15};

std::string own_topic(MachineNumber leaf) { return "farm.m" + std::to_string(leaf); }

}  // namespace

// The choice has a generator of its own, so it does not change the course of a run without leaves.
std::vector<bool> World::choose_leaves(const Scenario& scenario, std::uint64_t seed) {
  std::vector<bool> leaves(scenario.nodes);
  if (!scenario.has_leaves(seed)) return leaves;
  Random random(~seed);
  for (MachineNumber i = scenario.owners; i < scenario.nodes; ++i)
    leaves[i] = scenario.is_farm || random.chance(0.75);
  leaves[scenario.owners + random.below(scenario.nodes - scenario.owners)] = true;
  return leaves;
}

// A topic of its own shows whether each single leaf works.
void World::plan_for_farm(MachinePlan& plan) {
  plan.clock_offset = {};  // A job is then due at the same moment at every primary.
  if (plan.is_leaf()) plan.consumers = {{"work.>", 2, {}}, {own_topic(plan.number), 1, {}}};
}

// Each leaf has a stored job that becomes due just after the primary has failed.
void World::plan_farm() {
  if (!await_leaf_views(surroundings(), machines_)) return;
  const Millis fails_after{random_.between(2000, 3000)};
  std::vector<Tag> tags;
  for (MachineNumber leaf = scenario_.owners; leaf < scenario_.nodes; ++leaf) {
    const JobPlan plan{.topic = own_topic(leaf),
                       .id = random_id<JobId>(random_),
                       .not_before = fails_after + Millis{1}};
    tags.push_back(ledger_.track(plan).plan.tag);
    add({tags.back()}, scenario_.first_program(), false);
  }
  events_.after(fails_after, [this, tags] {
    end(0, random_.chance(0.5));
    ledger_.evaluated({Check::kFarmResumes});
    await_farm(tags, events_.now());
  });
}

void World::await_farm(std::vector<Tag> waiting, MonoTime failed_at) {
  std::erase_if(waiting, [this](Tag tag) { return ledger_.job(tag).runs > 0; });
  const Nanos waited = events_.now() - failed_at;
  if (waiting.empty()) {
    farm_resumed_after_ = std::chrono::duration_cast<Millis>(waited);
  } else if (waited < kFarmResumesWithin) {
    ++adds_waiting_;  // The run must not end before the verdict.
    events_.after(Millis{100}, [this, waiting, failed_at] {
      --adds_waiting_;
      await_farm(waiting, failed_at);
    });
  } else {
    ledger_.broken(Check::kFarmResumes,
                   std::to_string(waiting.size()) + " leaves have run no job for " +
                       std::to_string(kFarmResumesWithin.count()) + " s, such as that of " +
                       ledger_.job(waiting.front()).plan.topic);
  }
}

}  // namespace headrace::sim
