// Shared records of one node: settings that any node may change and every node with a store keeps.
//
// A change gets a version above all that its node has heard of, goes into the store, and then to
// every other keeper at once. What gets lost on the way is found by comparing digests, with one
// keeper every ten seconds, and sooner with one that has just come: whoever hears of a digest that
// is not its own pulls what is newer, range by range of names, and answers with its own digest.
//
//   a  -> digest, turn 0
//              b differs: pulls from a (range, records, range, ...)
//      <- digest, turn 1
//   a differs: pulls from b
//      -> digest, turn 2
//              equal: b tells it once more, so that both know
//
// **Who keeps records is a record itself**, `$store.ID`, made by each node at its first start. So
// two nodes whose tables are equal also agree on whom a removal has to reach. A removed record
// stays, as a name without a value, until this node has been equal since with every keeper, away or
// not. Only then nobody is left who could bring the old value back. `false` as the value of
// `$store.ID` retires a node: it is not waited for any more, and not heard. A node that retires
// itself writes a map there, and is answered with that whatever it says.
//
// Owned by the StoreEngine, called by its one thread. A pure state machine: time comes in, mail and
// rows go out at the end of a turn. Mail and answers leave when the rows that they tell of are
// synced, so a version that anybody has seen is never given again, whatever is lost with the
// power.
// Limits: limits::kSettings...; one pull at a time, and a ration for what is answered.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/metric_list.h"
#include "core/base/random.h"
#include "core/settings/expected_records.h"
#include "core/settings/freshness.h"
#include "core/settings/settings_table.h"
#include "core/turn/turn.h"
#include "core/wire/kinds.h"
#include "core/wire/settings.h"
#include "headrace/time.h"

namespace headrace {

inline constexpr std::string_view kStoreNames = "$store.";  // and the node's id

class SharedSettings final {
 public:
  // `random` must outlive this.
  SharedSettings(NodeId self, Random& random, const NameOfNode& name_of = &NodeId::hex)
      : self_(self), random_(random), freshness_(self, name_of), expected_(name_of) {}

  // Once, first. Gives how many rows could not be read and were set aside. kStore.
  Result<std::size_t> open(MonoTime now, const Snapshot& store);

  // No value: removes it. kInvalid; kNotFound: nothing to remove; kFull. A `change` that was made
  // here before, and is among the last of that record, is told its version and changes nothing.
  Result<wire::SettingStamp> change(std::string_view name, const std::optional<BytesView>& value,
                                    const wire::ChangeId& change);
  // Null if there is none, or it was removed.
  const StoredSetting* find(std::string_view name) const;
  // In the order of names, behind `after`: about limits::kSettingBatchBytes of them; none: the end.
  // Headrace's own, which begin with `$`, only if `prefix` does.
  std::vector<wire::SettingRecord> page(std::string_view prefix, std::string_view after) const;

  // The one flag for which routing, schedules and changes of records wait: core/settings/freshness.h.
  // It turns false again only if the node learns that it is, or was, written off.
  bool up_to_date() const { return freshness_.up_to_date(); }
  // Up to date, and no advert names a record that is missing here.
  bool is_complete() const { return up_to_date() && expected_.empty(); }
  std::string why_incomplete() const;  // empty if is_complete()
  const Freshness& freshness() const { return freshness_; }
  // A version given before the node is up to date could lose against an older change. Two kinds of
  // node change records all the same: one that knows no other store (`members_known`: and expects
  // to meet none), and one that is cut off, whose program could otherwise never start.
  bool may_change(MonoTime now, bool members_known) const;
  // It has just started, and a live store is about to send its records.
  bool catches_up(MonoTime now) const;
  bool has_company() const;  // of a member with a store
  bool knows_keepers() const;  // others, there or not

  // Inputs of the flag. review() takes them into account; tick() and receive() include it.
  void set_discovery(Freshness::Discovery state) { freshness_.set_discovery(std::move(state)); }
  void held_up(Nanos duration) { freshness_.held_up(duration); }
  // The records that the advert of a live store names: see ExpectedRecords::set().
  void expect(MonoTime now, const NodeId& node, std::vector<RecordVersion> named);
  void expect_reported(MonoTime now, const NodeId& node, RecordVersion record);
  void restarted(MonoTime now, const NodeId& node) { expected_.gone(now, node); }
  void review(MonoTime now);
  std::vector<Note> take_notes();  // for the log

  // The names of Headrace's own that have changed since the last call.
  std::set<std::string> take_own_changed() { return std::exchange(own_changed_, {}); }

  // Whether that node is known to have what is here, up to `counter`; if not, they compare soon.
  bool share_with(MonoTime now, const NodeId& node, std::uint64_t counter);
  // Whether all live stores are known to have what is here, up to `counter`. If not, the others are
  // asked, and next_timer() tells when to call this function again.
  bool share_with_all(MonoTime now, std::uint64_t counter);
  void compare_soon(MonoTime now, const NodeId& with);
  bool is_retired(const NodeId& node) const { return retired_.contains(node); }
  const std::map<NodeId, bool>& retired() const { return retired_; }
  bool has_retired_itself(const NodeId& node) const { return is_retired(node) && retired_.at(node); }
  // Whether another knows that this one has; if not, they are told.
  bool tell_retirement(MonoTime now);

  // A member with a store has come, or is gone.
  void set_live(MonoTime now, const NodeId& node, bool live);
  // A message of this group from a member. False if the kind is unknown; `in` fails if it is bad.
  bool receive(MonoTime now, const NodeId& from, wire::Kind kind, wire::Reader& in);
  void tick(MonoTime now);
  MonoTime next_timer() const;

  // What an answer given now waits for.
  After stored(const Turn& turn) const {
    return table_.has_rows() ? turn.after(Level::kDisk) : stored_;
  }
  // Once after the inputs of a turn.
  void end_turn(Turn& turn);

  const SettingsTable& table() const { return table_; }
  std::uint64_t refused() const { return refused_; }  // records of others: bad, or over a limit
  void metrics(MetricList& out) const;

  void invariants() const;  // see core/base/invariant.h

 private:
  enum class Keeper : std::uint8_t { kUnknown, kKeeps, kRetired };
  struct Other {
    Keeper keeper = Keeper::kUnknown;
    bool live = false;
    std::uint64_t equal = 0;  // up to this counter it has what is here
    std::uint64_t asked = 0;  // when last; counts syncs
  };
  struct Pull {
    NodeId from;
    std::uint64_t number = 0;
    wire::SettingDigest cause;  // of `from`, sent before the pull began
    std::string after;
    unsigned steps = 0;
    bool found = false;  // something newer
    MonoTime deadline{};
  };

  // shared_settings.cc
  void register_self();
  void changed(std::string_view name, const wire::SettingStamp& stamp);
  void follow_keeper(std::string_view name);
  bool is_written_off(const NodeId& node) const { return is_retired(node) && !retired_.at(node); }
  void send_store_record(const NodeId& of, const NodeId& to);
  void tell_written_off(const NodeId& node);
  bool accept(const wire::SettingRecord& record, bool pushed);
  void forget_removed();
  void push_news();

  // settings_catch_up.cc
  void ask_around(MonoTime now);
  void pulled(MonoTime now, const NodeId& from, const wire::SettingDigest& digest);

  // settings_sync.cc
  void on(MonoTime now, const NodeId& from, const wire::SettingDigest& digest);
  void on(MonoTime now, const NodeId& from, const wire::SettingRange& range);
  void on(MonoTime now, const NodeId& from, const wire::SettingRecords& records);
  void on(MonoTime now, const NodeId& from, const wire::SettingChanges& changes);
  void sync(MonoTime now);
  void sync_soon(MonoTime now, std::optional<NodeId> with);
  std::optional<NodeId> choose() const;
  void pull_more(MonoTime now);
  void send_digest(const NodeId& to, std::uint64_t floor, std::uint8_t turn);
  template <typename Message>
  void send(const NodeId& to, const Message& message);

  const NodeId self_;
  Random& random_;
  SettingsTable table_;
  std::map<NodeId, Other> others_;
  std::map<NodeId, bool> retired_;  // by itself?
  bool retirement_known_ = false;
  MonoTime urged_at_ = MonoTime::min();
  MonoTime share_again_at_ = kNever;
  std::uint64_t clock_ = 0;  // the highest counter heard of; versions made here are above it
  std::uint64_t reach_ = 0;  // up to which counters are believed now
  bool beyond_ = false;      // there were higher ones
  MonoTime reach_at_{};
  // Removals up to here were forgotten since the last keeper came, and are not taken again.
  std::uint64_t floor_ = 0;
  bool unregistered_ = false;      // this node has no record among the keepers
  std::vector<std::string> news_;  // changed here in this turn
  std::set<std::string> own_changed_;
  std::vector<std::pair<NodeId, Bytes>> mail_;
  After stored_;  // all that stands here

  Freshness freshness_;
  ExpectedRecords expected_;
  std::set<NodeId> refusers_;    // stores that have said that this node is written off
  bool missed_records_ = false;  // it has just learnt that others did not count it as a keeper
  bool behind_ = false;          // at the last review
  unsigned rounds_ = 0;          // of ask_around(), since it fell behind

  bool compared_ = false;  // it has been equal with another store since its start
  MonoTime sync_at_ = kNever;
  std::optional<NodeId> sync_with_;  // next
  std::uint64_t syncs_ = 0;
  std::optional<Pull> pull_;
  std::uint64_t last_pull_ = 0;
  MonoTime served_until_{};  // the ration is used up until then
  std::uint64_t refused_ = 0;
};

}  // namespace headrace
