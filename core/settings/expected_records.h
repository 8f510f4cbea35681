// ExpectedRecords holds the shared records that adverts have named and that this node still lacks.
//
// An advert travels faster than the record of a new durable registration. While the record is
// missing, the node would route events past that registration.
//
// Owned by SharedSettings and called by one thread. Plain state.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/log.h"
#include "core/settings/freshness.h"
#include "core/settings/settings_table.h"

namespace headrace {

struct RecordVersion {
  std::string name;
  std::uint64_t counter = 0;

  bool operator==(const RecordVersion&) const = default;
};

class ExpectedRecords final {
 public:
  explicit ExpectedRecords(NameOfNode name_of) : name_of_(std::move(name_of)) {}

  // Replaces what the advert of `node` names.
  void set(MonoTime now, const NodeId& node, std::vector<RecordVersion> named);
  // A third node has seen an advert of `node` that names `record`. This node may never meet `node`,
  // so the wait is bounded.
  void add_reported(MonoTime now, const NodeId& node, RecordVersion record);
  // This node now has all records that `node` had when its highest counter was `top`. A named
  // record that is still missing then was removed or refused, and is not awaited.
  void pulled(const NodeId& node, std::uint64_t top);
  // The process of `node` has ended. Other stores may have its records, so a short wait remains.
  void gone(MonoTime now, const NodeId& node);
  void forget(const NodeId& node) { lacking_.erase(node); }
  // Drops what has arrived. Call it at next_timer() and after any input.
  void review(MonoTime now, const SettingsTable& table);
  MonoTime next_timer() const;

  bool empty() const { return lacking_.empty(); }
  bool awaits(const NodeId& node) const { return lacking_.contains(node); }
  std::string why() const;  // empty if nothing is lacking
  std::vector<Note> take_notes() { return std::exchange(notes_, {}); }

 private:
  struct Lack {
    MonoTime warn_at = kNever, give_up_at = kNever;
    std::vector<RecordVersion> named{};
    std::optional<RecordVersion> reported{};
    MonoTime reported_until = kNever;
  };

  void note_giving_up(const NodeId& node);
  std::string lack_text(const NodeId& node) const;

  const NameOfNode name_of_;
  std::map<NodeId, Lack> lacking_;
  std::map<NodeId, std::uint64_t> pulled_;  // `top` of live members, in their present incarnation
  std::vector<Note> notes_;
};

}  // namespace headrace
