// Freshness decides whether the shared records of a node are up to date after a start.
//
// The records are up to date once the node has pulled them from a store that is up to date itself,
// or from every store that it knows of. Agreement with just any store proves nothing, because two
// nodes that start together may both be behind. docs/reference/settings.md has the whole rule.
//
// Owned by SharedSettings and called by one thread. Plain state.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/base/log.h"
#include "headrace/ids.h"
#include "headrace/time.h"

namespace headrace {

// Gives the name by which messages call a node.
using NameOfNode = std::function<std::string(const NodeId&)>;

class Freshness final {
 public:
  // How far the node has got in finding the other members.
  struct Discovery {
    bool begun = true;  // false while the first sync of the store holds back all messages
    bool members_known = true;
    std::vector<std::string> silent_seeds{};
    std::string refusal{};  // Names a node that has another protocol version, if there is one.
  };
  // The other stores that members and records name, without those that are written off.
  struct Stores {
    std::vector<NodeId> live{}, absent{};
    bool any_retired = false;  // The records name such a store, so this node has once joined.
  };

  Freshness(const NodeId& self, NameOfNode name_of) : self_(self), name_of_(std::move(name_of)) {}

  // Begins the wait: at a start, and whenever the node learns that it has missed records.
  void restart(MonoTime now);
  // The node's loop was stalled. That time does not count against the other stores.
  void held_up(Nanos duration) { began_ += duration; }
  void set_discovery(Discovery discovery) { discovery_ = std::move(discovery); }
  void set_written_off(MonoTime now, bool written_off);
  // This node now has all records that `store` had. Returns false if that was known already.
  bool pulled(const NodeId& store, bool store_up_to_date);
  // Decides. Call it at next_timer() and after any input, as long as up_to_date() is false.
  void review(MonoTime now, const Stores& stores);
  MonoTime next_timer() const { return review_at_; }

  bool up_to_date() const { return up_to_date_; }
  bool written_off() const { return written_off_; }
  bool has_pulled(const NodeId& store) const { return pulled_.contains(store); }
  // The wait has lasted longer than an ordinary start takes.
  bool overdue() const { return overdue_; }
  // The wait is overdue and has no time limit: no seed has answered, or the node is written off.
  bool cut_off() const { return overdue_ && (written_off_ || never_joined_); }
  // The wait is not part of an ordinary start.
  bool is_blocked() const { return !up_to_date_ && (overdue_ || never_joined_); }
  bool awaits_live_store() const { return !awaited_.live.empty(); }
  // What the node waits for, and the remedy if there is one. Empty when it is up to date.
  std::string why() const;
  std::vector<Note> take_notes() { return std::exchange(notes_, {}); }

 private:
  bool may_end(Nanos waited) const;
  std::string awaited_text() const;

  const NodeId self_;
  const NameOfNode name_of_;
  Discovery discovery_;
  MonoTime began_{};
  MonoTime review_at_ = kNever;
  bool counting_ = false;  // the wait is being timed
  bool up_to_date_ = false;
  bool written_off_ = false;
  bool vouched_ = false;  // an up-to-date store is among `pulled_`
  bool never_joined_ = false;
  bool overdue_ = false;
  std::set<NodeId> pulled_;
  Stores awaited_;  // not pulled at the last review
  std::vector<Note> notes_;
};

}  // namespace headrace
