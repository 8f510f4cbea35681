#include "nodes/daemon/status/status_survey.h"

#include <algorithm>
#include <utility>

#include "core/rows/hosts.h"
#include "core/wire/protocol_level.h"
#include "headrace/schedules.h"
#include "nodes/control/replica_survey.h"
#include "nodes/daemon/question.h"

namespace headrace::status {
namespace {

using ViewPart = call::ViewQueues::Part;

// Limits the second question to an owner, whose answer can hold 1,000 topics for each queue.
constexpr std::size_t kDetailedQueues = 16;

struct NodeQuestions {
  SurveyedNode* node;
  Question<call::ReadReport> report;
  std::optional<Question<call::ViewQueues>> queues;
};

void collect_answers(NodeQuestions& asked) {
  SurveyedNode& node = *asked.node;
  if (const auto body = asked.report.get(); !body) {
    node.silent = body.error().code == Code::kTimeout ||
                  supports(node.member.protocol_level, Feature::kStatusReports);
  } else if (call::NodeReport report; call::from_bytes(*body, report)) {
    if (!call::from_body(report.outbox, node.outbox)) node.outbox = {};
    if (!call::from_bytes(report.progress, node.progress.emplace())) node.progress.reset();
    node.report = std::move(report);
  }
  if (!asked.queues) return;
  if (auto view = asked.queues->get()) {
    node.queues = std::move(view->queues);
  } else if (view.error().code == Code::kTimeout) {
    node.silent = true;
  }
}

void add_unconsumed_topics(CallTarget& target, Survey& survey, Millis timeout) {
  std::vector<std::pair<QueueInfo*, Question<call::ViewQueues>>> asked;
  for (SurveyedNode& node : survey.nodes) {
    if (!node.queues) continue;
    std::size_t count = 0;
    for (QueueInfo& queue : *node.queues) {
      if (queue.figures.unconsumed == 0 || ++count > kDetailedQueues) continue;
      const call::ViewQueues call{ViewPart::kQueues, node.member.id, queue.name};
      asked.emplace_back(&queue, Question(target, call, timeout));
    }
  }
  for (auto& [queue, question] : asked) {
    auto view = question.get();
    if (view && view->queues.size() == 1) *queue = std::move(view->queues.front());
  }
}

// Only a store knows the last reports of offline owners. Without one, the members must do.
std::vector<OwnerInfo> owners_among(const std::vector<Member>& members) {
  std::vector<OwnerInfo> owners;
  for (const Member& member : members) {
    if (member.has_store) owners.push_back({member.id, member.name, !is_live(member)});
  }
  return owners;
}

}  // namespace

QueueHomes read_queue_homes(CallTarget& target, Millis timeout) {
  const std::string prefix = "$home.";  // PlacementTable writes these records.
  const auto records = Question(target, call::ReadSettings{prefix, true}, timeout).get();
  QueueHomes homes;
  if (!records) return homes;
  for (const Setting& record : *records) {
    const auto fields = record.value.as_map();
    if (!fields || !record.name.starts_with(prefix)) continue;
    if (const auto id = NodeId::parse((*fields)->get<std::string>("node").value_or("")))
      homes[record.name.substr(prefix.size())] = *id;
  }
  return homes;
}

bool is_home_of(const OwnerInfo& owner, const std::string& queue, const std::string& home_name,
                const QueueHomes& homes) {
  const auto known = homes.find(queue);
  if (known == homes.end() || home_name.empty()) return owner.name == home_name;
  return known->second == owner.id;
}

Result<Survey> take_survey(const std::shared_ptr<CallTarget>& target, Millis timeout,
                           bool with_sets) {
  Question hello(*target, call::Hello{}, timeout);
  Question list_members(*target, call::ListMembers{}, timeout);
  Question list_owners(*target, call::ViewQueues{}, timeout);
  const auto greeting = hello.get();
  if (!greeting) return fail(greeting.error());
  const auto members = list_members.get();
  if (!members) return fail(members.error());
  auto owners = list_owners.get();

  Survey survey{greeting->cluster, greeting->id};
  survey.owners = owners ? std::move(owners->owners) : owners_among(*members);
  for (const Member& member : *members) survey.nodes.push_back({member});
  std::vector<NodeQuestions> asked;
  for (SurveyedNode& node : survey.nodes) {
    Member& member = node.member;
    // A node of release 0.2 does not say which members have a store.
    member.has_store |= std::ranges::count(survey.owners, member.id, &OwnerInfo::id) > 0;
    if (!is_live(member)) continue;
    const call::ReadReport read_report{member.id, call::ReadReport::Probe::kWrite};
    asked.push_back({&node, {*target, read_report, timeout}, {}});
    if (member.has_store)
      asked.back().queues.emplace(*target, call::ViewQueues{ViewPart::kQueues, member.id}, timeout);
  }
  if (auto replicas =
          with_sets ? control::survey_replicas(*target, timeout) : control::ReplicaSurvey{}) {
    for (auto& set : replicas->sets) survey.replica_sets.push_back(std::move(set.info));
    for (SurveyedNode& node : survey.nodes) {
      if (const auto* view = replicas->view(node.member.id)) node.set_aside = view->set_aside;
    }
  }
  if (survey.owners.empty()) {
    survey.schedules.emplace();
  } else if (owners) {
    if (auto schedules = Schedules(target).list(timeout)) survey.schedules = std::move(*schedules);
    if (survey.schedules) survey.homes = read_queue_homes(*target, timeout);
  }
  for (NodeQuestions& questions : asked) collect_answers(questions);
  add_unconsumed_topics(*target, survey, timeout);
  survey.time = std::chrono::floor<Micros>(std::chrono::system_clock::now());
  return survey;
}

}  // namespace headrace::status
