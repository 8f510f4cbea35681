// Every shared record that a node holds, removed ones included, and their rows in its store.
//
// A record is a name with a value, or without one: removed. The highest version wins whatever the
// order in which versions arrive, so tables that have seen the same versions are equal. Who decides
// when a removal may be forgotten is core/settings/shared_settings.
//
// Owned by a SharedSettings; one thread; pure state. Changes of rows gather until take_rows(): they
// are one batch, to be synced before anybody hears of what it holds.
// Limits: limits::kSettings... of which this node's own changes get the whole, others' twice that.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/store/batch.h"
#include "core/store/store.h"
#include "core/wire/settings.h"
#include "headrace/error.h"

namespace headrace {

// kInvalid unless it is 1 to limits::kSettingNameBytes bytes of UTF-8 without white space and
// control characters.
Result<void> check_setting_name(std::string_view name);

// A change that was made at this node, and the version that it got.
struct KnownChange {
  wire::ChangeId id;
  std::uint64_t counter = 0;

  bool operator==(const KnownChange&) const = default;
};

struct StoredSetting {
  wire::SettingStamp stamp;
  std::optional<Bytes> value;        // one encoded Value; nothing: removed
  std::vector<KnownChange> changes;  // the newest ones, oldest first

  // Null unless that change is among `changes`.
  const KnownChange* find_change(const wire::ChangeId& id) const {
    for (const KnownChange& known : changes) {
      if (known.id == id) return &known;
    }
    return nullptr;
  }
  bool operator==(const StoredSetting&) const = default;
};

class SettingsTable final {
 public:
  using Settings = std::map<std::string, StoredSetting, std::less<>>;
  enum class Outcome : std::uint8_t { kTaken, kOld, kNoRoom };

  // What the store holds. Rows that cannot be read go to quarantine; gives how many. kStore.
  Result<std::size_t> load(const Snapshot& store);

  // `kNoRoom` for a record that would break `shares` times the limits. `change`: which one made
  // this version, if it was made at this node.
  Outcome put(std::string_view name, const wire::SettingStamp& stamp,
              const std::optional<BytesView>& value, std::size_t shares,
              const std::optional<wire::ChangeId>& change = {});
  // Forgets what was removed at counters up to `counter`. False if there was nothing.
  bool forget_removed(std::uint64_t counter);

  const Settings& all() const { return settings_; }
  const StoredSetting* find(std::string_view name) const;  // a removed one too
  std::size_t removed() const { return removed_; }
  // The highest counter that ever stood here; survives a restart, and a power loss once synced.
  std::uint64_t top() const { return top_; }
  std::uint64_t forgotten() const { return forgotten_; }
  // Over all but those removed at counters up to `floor`: equal for equal tables.
  std::uint64_t hash(std::uint64_t floor) const;

  bool has_rows() const { return !rows_.empty(); }
  WriteBatch take_rows();

  void invariants() const;  // see core/base/invariant.h

 private:
  struct Share {
    std::size_t count = 0, bytes = 0;
  };

  bool fits(const std::string& name, const StoredSetting* before, const StoredSetting& after,
            std::size_t shares) const;
  void count(const std::string& name, const StoredSetting& setting, bool in);
  void write(const std::string& name, const StoredSetting& setting);

  Settings settings_;
  std::map<NodeId, Share> by_maker_;
  std::size_t bytes_ = 0;
  std::size_t removed_ = 0;
  std::uint64_t hash_ = 0;
  std::uint64_t top_ = 0;
  std::uint64_t forgotten_ = 0;
  WriteBatch rows_;
};

}  // namespace headrace
