// LatestSeen: what a registration that asked for the latest events has been offered, so that it gets
// none twice, nor an older one after a newer.
//
// A publisher sends its retained events when it learns of the registration, and again after a loss.
// Plain state, owned by EventIntake. It remembers the most recent of limits::kLatestSeen topics.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "headrace/ids.h"
#include "headrace/limits/events.h"
#include "headrace/time.h"

namespace headrace {

class LatestSeen final {
 public:
  // Does nothing for the event that was last passed to on_refused().
  void note(std::string_view topic, EventId id) {
    if (std::exchange(refused_, {}) == id) return;
    if (recent_.size() >= limits::kLatestSeen / 2) older_ = std::exchange(recent_, {});
    recent_[key_of(topic, id)] = id.low();
  }
  // That event, or a newer one of its topic and publisher.
  bool has(std::string_view topic, EventId id) const {
    return newest(key_of(topic, id)) >= id.low();
  }

  // Whether the registration may hold a value of the topic that this event would clear.
  bool needs_tombstone(std::string_view topic, EventId id) const {
    const auto key = key_of(topic, id);
    return has_forgotten_ || recent_.contains(key) || older_.contains(key);
  }
  // All events are welcome again.
  void forget_events() {
    recent_.clear();
    older_.clear();
    missed_.clear();
    has_forgotten_ = true;
  }

  // Clients change their nodes, so all clients count as one publisher, whose events are ordered by time.
  enum class OfClient : std::uint8_t { kFirst, kNewest, kOutdated };
  OfClient note_of_client(std::string_view topic, WallTime time) {
    if (of_clients_.size() >= limits::kLatestSeen) of_clients_.clear();
    const auto [newest, is_first] =
        of_clients_.try_emplace(std::hash<std::string_view>{}(topic), time);
    if (time < newest->second) return OfClient::kOutdated;
    newest->second = time;
    return is_first ? OfClient::kFirst : OfClient::kNewest;
  }

  // The queue had no room for the event.
  void on_refused(const NodeId& publisher, EventId id) {
    refused_ = id;
    miss(publisher, id);
  }
  // The event had to leave the queue.
  void on_evicted(const NodeId& publisher, std::string_view topic, EventId id) {
    const auto key = key_of(topic, id);
    if (newest(key) > id.low()) return;
    recent_[key] = id.low() - 1;  // An older event of the topic must not follow.
    miss(publisher, id);
  }
  // For each publisher, the lowest `seq` of those events since the last call.
  std::map<NodeId, std::uint64_t> take_missed() { return std::exchange(missed_, {}); }

 private:
  // An event's id tells the publisher and its life in one half, and counts in the other.
  static std::uint64_t key_of(std::string_view topic, EventId id) {
    return id.high() ^ std::hash<std::string_view>{}(topic);
  }
  std::uint64_t newest(std::uint64_t key) const {
    if (const auto at = recent_.find(key); at != recent_.end()) return at->second;
    const auto at = older_.find(key);
    return at != older_.end() ? at->second : 0;
  }
  void miss(const NodeId& publisher, EventId id) {
    std::uint64_t& from = missed_.try_emplace(publisher, id.low()).first->second;
    from = std::min(from, id.low());
  }

  // The newest event of each publisher and topic.
  std::unordered_map<std::uint64_t, std::uint64_t> recent_, older_;
  std::unordered_map<std::uint64_t, WallTime> of_clients_;  // By the hash of the topic.
  bool has_forgotten_ = false;
  EventId refused_;
  std::map<NodeId, std::uint64_t> missed_;
};

}  // namespace headrace
