#include "tools/sim/checks/required_checks.h"

namespace headrace::sim {
namespace {

// There is no default case, so a new check does not compile until it is listed.
bool is_required(const Scenario& s, Check check) {
  using enum Check;
  switch (check) {
    case kNothingLost:
    case kOneOutcome:
    case kHighWater:
    case kBeforeCommit:
    case kAllDone:
    case kDeliveries:
    case kAnswers:
    case kWhole:
    case kViews:
    case kRest:
    case kProtocol:
    case kInvariants:
    case kStalls:
    case kEachWorkerWorks: return true;
    case kNeedlessRuns: return s.exact;
    case kRecordsAgree: return s.changes > 0 || s.schedules > 0 || s.publishes > 0;
    case kChangesKept: return s.changes > 0;
    case kEventsOrder:
    case kEventsWanted:
    case kEventsReach: return s.events > 0 || s.outages > 0;
    case kRequests: return s.events > 0;
    case kRetainedConverge:
    case kMissesCounted: return s.outages > 0;
    case kOrder: return s.keyed > 0;
    case kProbation: return s.exact && s.poison > 0;
    case kRowsKept:
    case kRowsOnce:
    case kRowsHandled:
    case kMarks:
    case kDrains: return s.publishes > 0;
    case kAttempts: return s.publishes > 0 && s.latecomers == 0;
    case kAllOrNone: return s.publishes > 0 || s.workflows > 0;
    case kLimits: return s.moves > 0;
    case kUniqueKeys: return s.creations > 0 || s.interrupted_hand_overs > 0 || s.dissolves;
    case kWarnsInTime: return s.creations > 0;
    case kResultsWhole: return s.weather.rate > 0 || s.results > 0;
    case kFiresOnce:
    case kFiresInTime:
    case kFiresAll: return s.schedules > 0;
    case kBrokenWorkers: return s.exact && s.broken > 0;
    case kOnePrimary:
    case kSetServes:
    case kHasWorker: return s.has_set();
    case kReplicasEqual: return s.has_set() && !s.dissolves;
    case kClientKept:
    case kClientOnce:
    case kClientOrder: return s.clients > 0;
    case kParentsWait:
    case kPartsSeen:
    case kWorkflowsFinish:
    case kNotStuck:
    case kOutcomesErased:
    case kStopsHold: return s.workflows > 0;
    case kFiltersReach:
    case kParentsSpared: return s.filter_stops > 0;
    case kLeafViews: return s.leaves || s.is_farm;
    case kFarmResumes: return s.is_farm;
    case kLeasesEnd: return s.absences > 0;
    case kNoCopies: return s.weather.rate > 0;
  }
  return true;
}

}  // namespace

std::vector<Check> silent_checks(const Scenario& scenario, const Evaluations& counts) {
  std::vector<Check> silent;
  for (std::size_t i = 0; i < kChecks; ++i) {
    const auto check = static_cast<Check>(i);
    if (counts.at(i) == 0 && is_required(scenario, check)) silent.push_back(check);
  }
  return silent;
}

}  // namespace headrace::sim
