// The routes that show what the nodes have counted: the links and the topics.
#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "core/call/activity_calls.h"
#include "core/call/event_row.h"
#include "headrace/limits/console.h"
#include "tools/console/member_answers.h"
#include "tools/console/routes.h"

namespace headrace::console {
namespace {

WallTime activity_time() { return std::chrono::floor<Micros>(std::chrono::system_clock::now()); }

// A node that has just started would report a huge rate for its first event.
double recent_rate(std::uint64_t count, Millis span) {
  return static_cast<double>(count) / std::max(std::chrono::duration<double>(span).count(), 1.0);
}

Json consumer_windows_json(const std::vector<QueueConsumer>& consumers) {
  Json list = Json::array();
  for (const QueueConsumer& consumer : consumers) {
    list.push_back({{"number", consumer.number},
                    {"topics", consumer.topics},
                    {"slots", consumer.slots},
                    {"held", consumer.held},
                    {"running", consumer.running},
                    {"lwm", consumer.lwm},
                    {"hwm", consumer.hwm}});
  }
  return list;
}

Json cluster_node_json(const Member& member, Json consumers) {
  const auto round_trip = std::chrono::duration<double>(member.round_trip.value_or(Micros{}));
  return {{"id", member.id.hex()},
          {"name", member.name},
          {"host", member.host},
          {"display_name", display_name(member)},
          {"state", member.state},
          {"since", format_rfc3339(member.since)},
          {"version", member.version.empty() ? Json(nullptr) : Json(member.version)},
          {"endpoint", member.endpoint},
          {"tags", member.tags},
          {"has_store", member.has_store},
          {"leaf", member.leaf},
          {"draining", member.draining},
          {"round_trip", member.round_trip ? Json(round_trip.count()) : Json(nullptr)},
          {"consumers", std::move(consumers)}};
}

// A link is listed only if the answer also lists both of its nodes.
Json cluster_links_json(const std::vector<const Member*>& listed,
                        const MemberAnswers<call::NodeActivity>& all) {
  struct Rates {
    double events = 0, dropped = 0, durable_events = 0, jobs = 0, moved_jobs = 0;

    bool operator==(const Rates&) const = default;
  };
  std::set<NodeId> members;
  for (const Member* member : listed) members.insert(member->id);
  std::map<std::pair<NodeId, NodeId>, Rates> links;
  for (const auto& [member, activity] : all.answers) {
    for (const call::LinkCounts& link : activity.links) {
      if (!members.contains(link.node)) continue;
      links[{link.node, member->id}].jobs = recent_rate(link.jobs_received, activity.span);
      Rates& out = links[{member->id, link.node}];
      out.events = recent_rate(link.events_sent, activity.span);
      out.dropped = recent_rate(link.events_dropped, activity.span);
      out.durable_events = recent_rate(link.durable_events_sent, activity.span);
      out.moved_jobs = recent_rate(link.jobs_moved, activity.span);
    }
  }
  Json list = Json::array();
  for (const auto& [ends, rates] : links) {
    if (rates == Rates{}) continue;
    list.push_back({{"from", ends.first.hex()},
                    {"to", ends.second.hex()},
                    {"events", rates.events},
                    {"dropped", rates.dropped},
                    {"durable_events", rates.durable_events},
                    {"jobs", rates.jobs},
                    {"moved_jobs", rates.moved_jobs}});
  }
  return list;
}

// All leaves if they are few, and otherwise those of the host with this name or this node.
std::set<NodeId> detailed_leaves(const status::Survey& survey, std::string host) {
  std::size_t present = 0;
  for (const status::SurveyedNode& node : survey.nodes) {
    const Member& member = node.member;
    if (member.leaf && member.state != "left") ++present;
    if (display_name(member) == host || member.id.hex() == host) host = member.host;
  }
  std::set<NodeId> leaves;
  for (const status::SurveyedNode& node : survey.nodes) {
    const Member& member = node.member;
    if (member.leaf && member.state != "left" &&
        (present <= limits::kConsoleDetailedLeaves || member.host == host))
      leaves.insert(member.id);
  }
  return leaves;
}

Result<Json> answer_cluster(const Request& request) {
  const auto survey = request.survey().value();
  auto asked = activity_fan_out(request);
  std::map<NodeId, Json> windows;
  std::vector<const Member*> members;
  const auto leaves = detailed_leaves(*survey, request.text("host"));
  std::size_t unlisted_leaves = 0;
  for (const status::SurveyedNode& node : survey->nodes) {
    if (node.member.leaf && !leaves.contains(node.member.id)) {
      if (is_live(node.member)) ++unlisted_leaves;
      continue;
    }
    members.push_back(&node.member);
    if (!is_live(node.member) || node.silent) continue;
    const call::ViewQueues call{call::ViewQueues::Part::kConsumers, node.member.id};
    asked.ask(node.member.id, call, [&](const Result<QueueView>& view) {
      if (view) windows[node.member.id] = consumer_windows_json(view->consumers);
    });
  }
  auto all = collect_answers<call::NodeActivity>(asked, *survey, call::ReadActivity{}, leaves);
  std::ranges::sort(members, {}, [](const Member* member) {
    return std::tie(member->host, member->name, member->id);
  });
  Json nodes = Json::array();
  for (const Member* member : members)
    nodes.push_back(cluster_node_json(*member, std::move(windows[member->id])));
  return Json{{"time", format_rfc3339(activity_time())},
              {"node", survey->asked.hex()},
              {"nodes", std::move(nodes)},
              {"unlisted_leaves", unlisted_leaves},
              {"links", cluster_links_json(members, all)},
              {"missing", std::move(all.missing)}};
}

struct TopicRates {
  double published = 0, delivered = 0, dropped = 0;
  EventCounts totals{};

  void add(const TopicActivity& row, Millis span) {
    published += recent_rate(row.recent.published, span);
    delivered += recent_rate(row.recent.delivered, span);
    dropped += recent_rate(row.recent.dropped, span);
    totals += row.total;
  }

  Json json(const std::string& topic) const {
    return {{"topic", topic.empty() ? Json(nullptr) : Json(topic)},
            {"published", published},
            {"delivered", delivered},
            {"dropped", dropped},
            {"totals",
             {{"published", totals.published},
              {"delivered", totals.delivered},
              {"dropped", totals.dropped}}}};
  }
};

using RowsByTopic = std::multimap<std::string, Json>;

Json rows_by_topic_json(RowsByTopic&& rows) {
  Json list = Json::array();
  for (auto& [topic, row] : rows) list.push_back(std::move(row));
  return list;
}

RowsByTopic durable_registration_rows(const status::Survey& survey) {
  RowsByTopic rows;
  for (const status::SurveyedNode& node : survey.nodes) {
    for (const DestinationInfo& inbox : node.outbox.destinations) {
      if (!inbox.inbox || inbox.topic.empty()) continue;
      rows.emplace(inbox.topic, Json{{"name", inbox.name},
                                     {"topic", inbox.topic},
                                     {"node", node.member.id.hex()},
                                     {"node_name", display_name(node.member)},
                                     {"pending", inbox.pending},
                                     {"handled", inbox.sent},
                                     {"dead", inbox.dead}});
    }
  }
  return rows;
}

// A durable registration receives best-effort events through an ordinary registration of its node.
bool serves_durable_registration(const RegistrationInfo& registration, const RowsByTopic& durable) {
  return registration.where.starts_with(std::string("$header.") + kDurableHeader + " IS NULL") &&
         durable.contains(registration.topic);
}

Result<Json> answer_topics(const Request& request) {
  const auto survey = request.survey().value();
  auto nodes = activity_fan_out(request);
  auto all =
      collect_answers<call::NodeActivity>(nodes, *survey, call::ReadActivity{.topics = true});
  auto durable = durable_registration_rows(*survey);
  std::map<std::string, TopicRates> rates;
  RowsByTopic registrations;
  std::uint64_t unlisted = 0;
  for (const auto& [member, activity] : all.answers) {
    for (const TopicActivity& row : activity.topics) rates[row.topic].add(row, activity.span);
    unlisted += activity.unlisted_registrations;
    std::vector<RegistrationInfo> listed;
    if (!call::from_body(activity.registrations, {}, listed)) {
      note_unanswered(all.missing, *member, {Code::kProtocol, "its registrations cannot be read"});
      continue;
    }
    for (const RegistrationInfo& registration : listed) {
      if (serves_durable_registration(registration, durable)) continue;
      Json& row = registrations.emplace(registration.topic, cli::to_json(registration))->second;
      row["node"] = member->id.hex();
      row["node_name"] = display_name(*member);
    }
  }
  Json topics = Json::array();
  Json others;
  for (const auto& [topic, rate] : rates) {
    if (topic.empty()) {
      others = rate.json(topic);
    } else {
      topics.push_back(rate.json(topic));
    }
  }
  return Json{{"time", format_rfc3339(activity_time())},
              {"topics", std::move(topics)},
              {"others", std::move(others)},
              {"registrations", rows_by_topic_json(std::move(registrations))},
              {"unlisted_registrations", unlisted},
              {"durable_registrations", rows_by_topic_json(std::move(durable))},
              {"missing", std::move(all.missing)}};
}

}  // namespace

void add_activity_routes(Routes& routes) {
  routes.get("/api/cluster", {"host"}, answer_cluster);
  routes.get("/api/topics", {}, answer_topics);
}

}  // namespace headrace::console
