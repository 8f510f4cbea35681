// The calls with which the console asks each member about its recent activity.
// calls.h explains what a call type declares. No answer depends on the number of jobs.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/call/action.h"
#include "core/call/fields.h"
#include "core/topic/topic_counters.h"
#include "headrace/limits/activity.h"
#include "headrace/limits/fields.h"

namespace headrace::call {

// The event counters of a node at one moment.
struct HistorySample {
  Millis age{};
  EventCounts events{};

  void fields(auto& f) {
    f.millis(age);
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
  using Answer = Bytes;  // A NodeHistory.
  NodeId node{};         // Zero means the node that receives the call.

  NodeId addressee() const { return node; }
  void fields(auto& f) { f.id(node); }
};

// The jobs that finished or were retried during some time, and the jobs at the end of that time.
struct HistoryCounts {
  std::uint64_t succeeded = 0, failed = 0, retried = 0;
  std::uint64_t waiting = 0, running = 0;

  HistoryCounts levels() const { return {.waiting = waiting, .running = running}; }
  // Adds the jobs of another owner during the same time.
  void operator+=(const HistoryCounts& other) {
    *this = {succeeded + other.succeeded, failed + other.failed, retried + other.retried,
             waiting + other.waiting, running + other.running};
  }
  // Extends the time by the time of `later`.
  void append(const HistoryCounts& later) {
    waiting = running = 0;
    *this += later;
  }
  bool operator==(const HistoryCounts&) const = default;
  void fields(auto& f) {
    f.number(succeeded).number(failed).number(retried).number(waiting).number(running);
  }
};

// Consecutive intervals, each of which has these counts. Interval `n` begins at `n` steps.
struct HistorySpan {
  static constexpr std::uint64_t kLastInterval = std::uint64_t{1} << 40;

  std::uint64_t first = 0, intervals = 1;
  HistoryCounts counts{};

  bool operator==(const HistorySpan&) const = default;
  void fields(auto& f) {
    f.number(first, kLastInterval).number(intervals, kLastInterval).one(counts);
  }
};

struct HistoryResolution {
  static constexpr std::size_t kMostSpans = 1'024;

  Millis step{};
  std::vector<HistorySpan> spans{};  // Oldest first. The last span is the present interval.

  void fields(auto& f) { f.millis(step).list(spans, kMostSpans); }
};

struct QueueHistory {
  static constexpr std::size_t kMostResolutions = 8;
  static constexpr std::uint64_t kLastTime = std::uint64_t{1} << 53;

  std::uint64_t time = 0;  // The present in milliseconds, by the clock of the history.
  std::vector<HistoryResolution> resolutions{};

  void fields(auto& f) { f.number(time, kLastTime).list(resolutions, kMostResolutions); }
};

struct ReadQueueHistory {
  static constexpr Kind kKind{132};
  static constexpr Server kServer = Server::kAnyStore;
  static constexpr Action kAction = Action::kRead;
  using Answer = Bytes;  // A QueueHistory.
  NodeId node{};         // Zero means any node with a store.
  std::string queue{};   // Empty means all queues together.

  NodeId addressee() const { return node; }
  void fields(auto& f) { f.id(node).text(queue, limits::kQueueNameBytes); }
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
  using Answer = Bytes;  // A NodeActivity.
  NodeId node{};         // Zero means the node that receives the call.
  bool topics = false;   // Asks for the topics and registrations instead of the links.

  NodeId addressee() const { return node; }
  void fields(auto& f) { f.id(node).flag(topics); }
};

}  // namespace headrace::call
