#include "nodes/daemon/status/status_single_disk.h"

#include <algorithm>
#include <set>

#include "core/base/shell_word.h"
#include "core/base/text.h"
#include "nodes/control/replica_survey.h"
#include "nodes/daemon/status/status_troubles.h"

namespace headrace::status {
namespace {

constexpr std::size_t kMostNamedSchedules = 5;

class SingleDiskFinder final : Finder {
 public:
  SingleDiskFinder(const Survey& survey, const Criteria& criteria, const ReplicaSetInfo& set)
      : Finder(survey, criteria), set_(set) {}

  std::vector<Trouble> find() && {
    for (const OwnerInfo& owner : survey_.owners) {
      if (is_replica_set(survey_, owner.id)) continue;
      report_homes(owner);
      report_store(owner);
    }
    return std::move(found_);
  }

 private:
  // The set that the node hosts, if any.
  const ReplicaSetInfo* set_of(const OwnerInfo& owner) const {
    const auto at = std::ranges::find_if(survey_.replica_sets, [&](const ReplicaSetInfo& set) {
      return std::ranges::count(set.hosts, owner.id, &ReplicaInfo::id) > 0;
    });
    return at != survey_.replica_sets.end() ? &*at : nullptr;
  }

  void report_homes(const OwnerInfo& owner) {
    std::set<std::string> names;
    for_each_queue(survey_, [&](const SurveyedNode&, const QueueInfo& queue) {
      if (is_home_of(owner, queue.name, queue.home, survey_.homes)) names.insert(queue.name);
    });
    for (const std::string& name : names) {
      found_.push_back(
          {"queue.home_outside_set",
           Severity::kWarning,
           name,
           "The cluster queue " + name + " has its home at " + owner.name +
               ", so its jobs are on one disk, even after a replica set has acknowledged them.",
           {{"To move it into the set",
             command("queue move " + shell_word(name) + ' ' + shell_word(set_.name))}}});
    }
  }

  std::vector<std::string> schedules_of(const OwnerInfo& owner) const {
    std::vector<std::string> names;
    if (!survey_.schedules) return names;
    for (const ScheduleInfo& schedule : *survey_.schedules) {
      if (schedule.home == owner.id) names.push_back(schedule.name);
    }
    return names;
  }

  static std::string name_schedules(std::vector<std::string> names) {
    const std::size_t count = names.size();
    if (count > kMostNamedSchedules) {
      names.resize(kMostNamedSchedules);
      names.push_back(std::to_string(count - kMostNamedSchedules) + " more");
    }
    return (count == 1 ? "the schedule " : "the schedules ") + control::listed_names(names);
  }

  std::vector<std::string> work_of(const OwnerInfo& owner) const {
    const SurveyedNode* node = find_node(survey_, owner.id);
    std::uint64_t jobs = owner.unfinished.value_or(0);
    std::uint64_t events = 0;
    if (node != nullptr && node->queues) {
      jobs = 0;
      for (const QueueInfo& queue : *node->queues) jobs += unfinished_in(queue.figures);
    }
    if (node != nullptr) {
      events = node->outbox.unrouted + node->outbox.unmatched;
      // An inbox belongs to its receiver, and no command moves it.
      for (const DestinationInfo& destination : node->outbox.destinations)
        events += destination.inbox ? 0 : destination.pending + destination.dead;
    }
    std::vector<std::string> work;
    if (jobs > 0) work.push_back(count_of(jobs, "unfinished job"));
    if (events > 0) work.push_back(count_of(events, "undelivered durable event"));
    if (auto schedules = schedules_of(owner); !schedules.empty())
      work.push_back(name_schedules(std::move(schedules)));
    return work;
  }

  // Only its home node can give a schedule away.
  void suggest_schedule_moves(const OwnerInfo& owner, std::vector<Remedy>& remedies) const {
    if (owner.away) return;
    auto names = schedules_of(owner);
    names.resize(std::min(names.size(), kMostNamedSchedules));
    for (const std::string& name : names) {
      remedies.push_back(
          {"To move only the schedule " + name,
           command("schedule move " + shell_word(name) + ' ' + shell_word(set_.name))});
    }
  }

  // A host that does not answer is a trouble of its set.
  void report_unknown_work(const OwnerInfo& owner) {
    const SurveyedNode* node = find_node(survey_, owner.id);
    if (owner.unfinished || (node != nullptr && node->queues) || set_of(owner) != nullptr) return;
    found_.push_back({"store.outside_set",
                      Severity::kOk,
                      owner.name,
                      owner.name + " does not answer and has never reported its jobs, so it may " +
                          "have work on one disk, outside the replica set " + set_.name + '.',
                      {}});
  }

  void report_store(const OwnerInfo& owner) {
    const auto work = work_of(owner);
    if (work.empty()) return report_unknown_work(owner);
    const auto has = owner.name + " has " + control::listed_names(work) + " on one disk";
    Trouble note{"store.outside_set", Severity::kOk, owner.name, {}, {}};
    if (const ReplicaSetInfo* hosted = set_of(owner)) {
      note.message = has + ", and not yet in the replica set " + hosted->name + '.';
      note.remedies = {
          {"To wait for the move, and see what stays",
           command("replicas add " + shell_word(hosted->name) + ' ' + owner_word(survey_, owner))}};
    } else {
      note.message = has + ", outside the replica set " + set_.name +
                     ". A node that is started with `--owner " + shell_word(set_.name) +
                     "` keeps its jobs in the set.";
      note.remedies = {
          {"If it always runs, to make it a host and move this work",
           command("replicas add " + shell_word(set_.name) + ' ' + owner_word(survey_, owner))}};
      suggest_schedule_moves(owner, note.remedies);
    }
    found_.push_back(std::move(note));
  }

  const ReplicaSetInfo& set_;  // The remedies move work there.
};

}  // namespace

std::vector<Trouble> find_single_disk_work(const Survey& survey, const Criteria& criteria) {
  const auto set = std::ranges::find_if(survey.replica_sets, [](const ReplicaSetInfo& one) {
    return one.state != "forming" && one.state != "dissolving";
  });
  if (set == survey.replica_sets.end()) return {};
  return SingleDiskFinder(survey, criteria, *set).find();
}

}  // namespace headrace::status
