// The calls with which the console asks each member about its recent activity.
// calls.h explains what a call type declares. No answer depends on the number of jobs.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "core/call/action.h"
#include "core/call/fields.h"
#include "core/topic/topic_counters.h"
#include "headrace/limits/activity.h"
#include "headrace/limits/fields.h"

namespace headrace::call {

// The counters of a node at one moment. Only `waiting` and `running` can fall.
struct HistorySample {
  Millis age{};
  std::uint64_t succeeded = 0, failed = 0, retried = 0;
  std::uint64_t waiting = 0, running = 0;
  EventCounts events{};

  void fields(auto& f) {
    f.millis(age).number(succeeded).number(failed).number(retried).number(waiting).number(running);
    events.fields(f);
  }
};

struct NodeHistory {
  std::vector<HistorySample> samples{};  // Oldest first. The last sample is the present.

  void fields(auto& f) { f.list(samples, limits::kHistorySamples + 1); }
};

struct ReadHistory {
  static constexpr Kind kKind{128};
  static constexpr Server kServer = Server::kNode;
  static constexpr Action kAction = Action::kRead;
  static constexpr Need kNeeds{Feature::kActivity, "keeps no history"};
  using Answer = Bytes;  // A NodeHistory.
  NodeId node{};         // Zero means the node that receives the call.

  NodeId addressee() const { return node; }
  void fields(auto& f) { f.id(node); }
};

// The traffic between the answering node and one node, which may be the answering node itself.
struct LinkCounts {
  NodeId node{};
  std::uint64_t events_sent = 0, events_dropped = 0, durable_events_sent = 0;
  std::uint64_t jobs_moved = 0;     // To that node's store.
  std::uint64_t jobs_received = 0;  // From that owner, by the consumers of the answering node.

  bool operator==(const LinkCounts&) const = default;
  void fields(auto& f) {
    f.id(node).number(events_sent).number(events_dropped).number(durable_events_sent);
    f.number(jobs_moved).number(jobs_received);
  }
};

// Each part of a node adds its totals to this table. `LinkCounts::node` is not set here.
using LinkTotals = std::map<NodeId, LinkCounts>;

struct NodeActivity {
  Millis span{};  // The time that `links` and the recent counts of `topics` cover.
  std::vector<LinkCounts> links{};
  // A topic can appear three times: as published, as received, and as received durably.
  std::vector<TopicActivity> topics{};
  Bytes registrations{};  // Encoded like the answer to ListRegistrations.
  std::uint64_t unlisted_registrations = 0;

  void fields(auto& f) {
    f.millis(span).list(links, limits::kMembers).list(topics, 3 * (limits::kCountedTopics + 1));
    f.bin(registrations, limits::kFrameBytes).number(unlisted_registrations);
  }
};

struct ReadActivity {
  static constexpr Kind kKind{129};
  static constexpr Server kServer = Server::kNode;
  static constexpr Action kAction = Action::kRead;
  static constexpr Need kNeeds{Feature::kActivity, "reports no rates"};
  using Answer = Bytes;  // A NodeActivity.
  NodeId node{};         // Zero means the node that receives the call.
  bool topics = false;   // Asks for the topics and registrations instead of the links.

  NodeId addressee() const { return node; }
  void fields(auto& f) { f.id(node).flag(topics); }
};

}  // namespace headrace::call
