#include "tools/sim/workflows/filter_stops.h"

#include <algorithm>
#include <array>

#include "core/control/bulk_change.h"
#include "headrace/workflow.h"

namespace headrace::sim {
namespace {

bool is_ending(const StoredCopy& copy) {
  return copy.has_finished() || copy.standing.extended->ends_as.has_value();
}

}  // namespace

// Most jobs without parts get a delay, so that the workflow outlasts the call.
void FilterStops::plan(Tag root, MonoTime added) {
  Random& random = world_.random;
  for (const Tag tag : plans_.members(root)) {
    JobPlan& plan = world_.ledger.job(tag).plan;
    const WorkflowJob& job = plans_.at(tag);
    const bool has_times = job.deadline != Millis{} || plan.expires != Millis{};
    if (job.parts.empty() && !has_times && random.chance(0.8))
      plan.not_before = Millis{random.between(3000, 8000)};
  }
  world_.events.at(added + Millis{random.between(1, 500)}, [this, root] { begin(root); });
}

// The last machine never has a store, so it does not retire.
void FilterStops::begin(Tag root) {
  static constexpr std::array kTopics{"", "work.a", "work.b", "work.*", "work.>"};
  Random& random = world_.random;
  const JobId id = world_.ledger.job(root).plan.id.value();
  JobFilter filter{.topic = kTopics.at(random.below(kTopics.size())),
                   .states = {JobState::kQueued, JobState::kDelayed, JobState::kActive},
                   .everywhere = true};
  if (filter.topic.empty()) filter.tag = workflow_tag(id);
  const auto topics = TopicPattern::parse(filter.topic);

  Stop& stop = stops_.emplace_back(world_.events, *machines_.back());
  for (const Tag tag : plans_.members(root)) {
    const auto copy = newest_copy(world_.ledger, tag);
    const bool matches = !topics || topics->matches(world_.ledger.job(tag).plan.topic);
    if (copy && !copy->has_finished() && matches && plans_.at(tag).mode != PartsMode::kOnError)
      stop.selected.emplace(tag, copy->id);
  }
  stop.evasions = random.chance(0.5) ? static_cast<unsigned>(random.below(30)) : 0;
  stop.channel.intercept = [this, &stop](call::Any call) {
    return intercept(stop, std::move(call));
  };
  stop.channel.start([this, &stop, id, filter] { run(stop, id, filter); });
}

// The other checks do not expect a stop of a job outside this workflow.
void FilterStops::run(Stop& stop, const JobId& root, const JobFilter& filter) {
  const auto choose = [&](const JobInfo& job) {
    return job.workflow == root ? std::optional(control::How::kStop) : std::nullopt;
  };
  const auto tally = control::change_all(stop.channel, filter, choose, control::Scope::kWorkflows);
  if (stop.channel.is_interrupted()) return;
  if (!tally || tally->refused > 0 || !tally->away.empty()) {
    ++seen_[!tally                 ? "stops by filter failed"
            : !tally->away.empty() ? "stops by filter with an offline owner"
                                   : "stops by filter with refusals"];
    return stop.exposed.clear();
  }
  ++seen_["stops by filter complete"];
  seen_["jobs stopped by filter"] += tally->count;
  for (const auto& [tag, id] : stop.selected) {
    world_.ledger.evaluated({Check::kFiltersReach});
    if (std::ranges::none_of(copies_of(stop, tag), is_ending))
      world_.ledger.broken(Check::kFiltersReach, "a stop has missed job " + std::to_string(tag));
  }
}

Result<Answer> FilterStops::intercept(Stop& stop, call::Any call) {
  if (const auto* find = std::get_if<call::FindJobs>(&call)) evade(stop, find->query.owner);
  if (const auto* change = std::get_if<call::ChangeJobs>(&call))
    note_exposed_parents(stop, *change);
  auto answer = stop.channel.send(std::move(call));
  auto* found = answer ? std::get_if<FoundJobs>(&*answer) : nullptr;
  if (found == nullptr) return answer;
  if (world_.plant == Plant::kHidesSecondMoves) found->passed_below = 0;
  if (world_.plant == Plant::kHidesParents) {
    for (JobInfo& job : found->jobs) job.parts.reset();
  }
  return answer;
}

// Only the queue's home begins a move, so any other owner ignores the call.
void FilterStops::evade(Stop& stop, const NodeId& owner) {
  const NodeId to = std::exchange(stop.searched_last, owner);
  if (stop.evasions == 0 || world_.calm || to.is_zero() || to == owner) return;
  --stop.evasions;
  const auto answer = stop.channel.send(call::MoveQueue{owner, kSharedQueue, to});
  Headway headway;
  if (!answer || !call::from_bytes(std::get<Bytes>(*answer), headway) || headway.node != owner)
    return;
  ++seen_["moves during a stop by filter"];
  stop.channel.pause(Millis{world_.random.between(20, 200)});
}

void FilterStops::note_exposed_parents(Stop& stop, const call::ChangeJobs& call) {
  const MachineNumber at = world_.ledger.machine_of(call.owner);
  for (const auto number : call.numbers) {
    const Tag part = tag_of(ledger_.contents(at, number).params);
    if (!stop.selected.contains(part) || std::ranges::any_of(copies_of(stop, part), is_ending))
      continue;
    for (const auto& [tag, id] : stop.selected) {
      if (std::ranges::count(plans_.at(tag).parts, part) == 0) continue;
      ++seen_["parts stopped below a selected parent"];
      const auto waits = [](const StoredCopy& copy) {
        return copy.standing.waits() && copy.standing.wait->mode != PartsMode::kTakeOver;
      };
      if (std::ranges::all_of(copies_of(stop, tag), waits)) stop.exposed.insert(tag);
    }
  }
}

// A job between two owners has two.
std::vector<StoredCopy> FilterStops::copies_of(const Stop& stop, Tag tag) const {
  auto copies = stored_copies(world_.ledger, tag);
  std::erase_if(copies, [&](const StoredCopy& copy) { return copy.id != stop.selected.at(tag); });
  return copies;
}

bool FilterStops::is_idle() const {
  return std::ranges::all_of(stops_, [](const Stop& stop) { return stop.channel.is_done(); });
}

void FilterStops::finish() {
  for (const Stop& stop : stops_) {
    for (const Tag tag : stop.exposed) {
      for (const StoredCopy& copy : copies_of(stop, tag)) {
        const JobState state = copy.standing.state;
        world_.ledger.evaluated({Check::kParentsSpared});
        if (state != JobState::kError && copy.standing.deliveries == 0 && !copy.standing.started)
          continue;
        world_.ledger.broken(Check::kParentsSpared, "job " + std::to_string(tag) +
                                                        " has run or failed, and is " +
                                                        std::string(to_string(state)));
      }
    }
  }
}

}  // namespace headrace::sim
