#include "nodes/daemon/status/status_survey.h"

#include <algorithm>
#include <utility>

#include "core/rows/hosts.h"
#include "headrace/limits/jobs.h"
#include "headrace/schedules.h"
#include "nodes/control/member_survey.h"
#include "nodes/control/replica_survey.h"
#include "nodes/database/table_report.h"

namespace headrace::status {
namespace {

using control::FanOut;
using ViewPart = call::ViewQueues::Part;

// Limits the second question to an owner, whose answer can hold 1,000 topics for each queue.
constexpr std::size_t kDetailedQueues = 16;

// A member whose advert has not arrived is still joining, so it may be unreachable for a moment.
bool shows_silence(const Member& member, const Error& error) {
  return error.code == Code::kTimeout || !member.version.empty();
}

void ask_for_report(FanOut& nodes, SurveyedNode& node) {
  const call::ReadReport call{node.member.id, call::ReadReport::Probe::kWrite};
  nodes.ask(node.member.id, call, [&node](const Result<Bytes>& body) {
    if (!body) {
      node.silent |= shows_silence(node.member, body.error());
    } else if (call::NodeReport report; call::from_bytes(*body, report)) {
      if (!call::from_body(report.outbox, node.outbox)) node.outbox = {};
      if (!call::from_bytes(report.progress, node.progress.emplace())) node.progress.reset();
      if (!call::from_bytes(report.security, node.security.emplace())) node.security.reset();
      node.report = std::move(report);
    } else {
      node.silent = true;
    }
  });
}

void ask_for_details(FanOut& nodes, const NodeId& owner, std::vector<QueueInfo>& queues) {
  // Old failures in many queues must not crowd out the queues whose jobs wait now.
  std::size_t waiting = 0, failed = 0;
  for (QueueInfo& queue : queues) {
    const bool fails = std::ranges::any_of(queue.failing, [](const QueueConsumer& consumer) {
      return consumer.failures_in_a_row >= limits::kFailuresBeforePause;
    });
    const bool waits = fails || queue.figures.unconsumed > 0;
    if (!waits && queue.figures.unhandled == 0) continue;
    if (++(waits ? waiting : failed) > kDetailedQueues) continue;
    const call::ViewQueues call{ViewPart::kQueues, owner, queue.name};
    nodes.ask(owner, call, [&queue](Result<QueueView> view) {
      if (view && view->queues.size() == 1) queue = std::move(view->queues.front());
    });
  }
}

void ask_for_queues(FanOut& nodes, SurveyedNode& node) {
  const NodeId& id = node.member.id;
  nodes.ask(id, call::ViewQueues{ViewPart::kQueues, id}, [&](Result<QueueView> view) {
    if (!view) {
      node.silent |= shows_silence(node.member, view.error());
      return;
    }
    ask_for_details(nodes, id, node.queues.emplace(std::move(view->queues)));
  });
}

void read_schedules(const std::shared_ptr<CallTarget>& target, Millis timeout, Survey& survey) {
  auto schedules = Schedules(target).list(timeout);
  if (!schedules) return;
  survey.schedules = std::move(*schedules);
  survey.homes = read_queue_homes(target, timeout);
}

void ask_for_relay_records(FanOut& nodes, Survey& survey, const std::string& after = "") {
  const call::ReadSettings call{std::string(database::kRelayRecords), true, after};
  nodes.ask({}, call, [&](const Result<std::vector<Setting>>& page) {
    if (!page || page->empty()) return;
    survey.relay_records.insert(survey.relay_records.end(), page->begin(), page->end());
    ask_for_relay_records(nodes, survey, page->back().name);
  });
}

// Only a store knows the last reports of offline owners. Without one, the members must do.
std::vector<OwnerInfo> owners_among(const std::vector<Member>& members) {
  std::vector<OwnerInfo> owners;
  for (const Member& member : members) {
    if (member.has_store) owners.push_back({member.id, member.name, !is_live(member)});
  }
  return owners;
}

SurveyedNode surveyed_node(Member member) {
  if (member.revoked && is_live(member)) member.state = "dead";
  return {std::move(member)};
}

// `list` is the store's own list, which begins with the store.
void note_absent_leaves(SurveyedNode& store, const std::vector<Member>& list,
                        const std::vector<Member>& members) {
  if (list.empty()) return;
  for (const Member& leaf : members) {
    if (leaf.leaf && is_live(leaf))
      store.absent_leaves.emplace(leaf.id, std::max(leaf.since, list.front().since));
  }
  for (const Member& row : list) {
    const auto absent = store.absent_leaves.find(row.id);
    if (absent == store.absent_leaves.end()) continue;
    absent->second = std::max(absent->second, row.since);
    if (is_live(row)) store.absent_leaves.erase(absent);
  }
}

// `all.members` begins with the nodes that the survey has. Asks the leaves that were not asked yet.
void add_leaves(FanOut& nodes, const control::MemberSurvey& all, Survey& survey) {
  const std::size_t known = survey.nodes.size();
  survey.nodes.resize(all.members.size());
  for (std::size_t i = 0; i < all.members.size(); ++i) {
    SurveyedNode& node = survey.nodes[i];
    if (const auto list = all.lists.find(node.member.id); list != all.lists.end())
      note_absent_leaves(node, list->second, all.members);
    if (i < known && (!node.member.leaf || is_live(node.member))) continue;
    node = surveyed_node(all.members[i]);
    if (is_live(node.member)) ask_for_report(nodes, node);
  }
  nodes.wait();
}

}  // namespace

QueueHomes read_queue_homes(const std::shared_ptr<CallTarget>& target, Millis timeout) {
  const std::string prefix = "$home.";  // PlacementTable writes these records.
  FanOut own(target, timeout, FanOut::Timeout::kStrict);
  const auto records = own.ask_and_wait(call::ReadSettings{prefix, true});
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
  FanOut nodes(target, timeout, FanOut::Timeout::kStrict);
  Result<Greeting> greeting;
  nodes.ask({}, call::Hello{}, [&](Result<Greeting> answer) { greeting = std::move(answer); });
  auto members = nodes.ask_and_wait(call::ListMembers{});
  if (!greeting) return fail(greeting.error());
  if (!members) return fail(members.error());

  Survey survey{greeting->cluster, greeting->id};
  for (const Member& member : *members) survey.nodes.push_back(surveyed_node(member));
  control::MemberSurvey with_leaves{*members};
  control::ask_for_leaves(nodes, with_leaves);
  control::ReplicaSurvey replicas{std::move(*members)};
  // A node without a store forwards this call to its owner, which may be frozen.
  Result<QueueView> known;
  nodes.ask({}, call::ViewQueues{}, [&](Result<QueueView> view) {
    known = std::move(view);
    survey.owners_known = known.has_value();
    survey.owners = known ? known->owners : owners_among(replicas.members);
  });
  for (SurveyedNode& node : survey.nodes) {
    if (!is_live(node.member)) continue;
    ask_for_report(nodes, node);
    if (node.member.has_store) ask_for_queues(nodes, node);
  }
  if (with_sets) control::ask_for_replica_views(nodes, replicas);
  // The schedules may also come from a frozen owner, so they are read while the round is under way.
  const bool lists_stores = std::ranges::any_of(replicas.members, &Member::has_store);
  if (lists_stores) {
    ask_for_relay_records(nodes, survey);
    read_schedules(target, timeout, survey);
  }
  nodes.wait();
  // The role worker may list the stores, which would then all seem to be silent.
  if (!known && known.error().code == Code::kForbidden) return fail(known.error());
  add_leaves(nodes, with_leaves, survey);
  if (survey.owners.empty()) {
    survey.schedules.emplace();
  } else if (!lists_stores) {
    read_schedules(target, timeout, survey);
  }

  if (with_sets) control::find_replica_sets(nodes.line(), replicas, std::move(known));
  for (auto& set : replicas.sets) survey.replica_sets.push_back(std::move(set.info));
  for (SurveyedNode& node : survey.nodes) {
    if (const auto* view = replicas.view(node.member.id)) node.set_aside = view->set_aside;
  }
  survey.time = std::chrono::floor<Micros>(std::chrono::system_clock::now());
  return survey;
}

}  // namespace headrace::status
