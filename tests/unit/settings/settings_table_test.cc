// The table of shared records: versions, limits, rows.
#include "core/settings/settings_table.h"

#include <catch2/catch.hpp>

#include "core/store/keys.h"
#include "core/store/memory_store.h"
#include "core/store/quarantine.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/settings.h"

namespace headrace {
namespace {

using Outcome = SettingsTable::Outcome;

NodeId node(std::uint64_t number) { return NodeId::from_halves(number, number); }

Outcome put(SettingsTable& table, const std::string& name, std::uint64_t counter,
            std::optional<BytesView> value, const NodeId& by = node(1), std::size_t shares = 1) {
  return table.put(name, {counter, by, wire::setting_sum(value)}, value, shares);
}

std::unique_ptr<Snapshot> stored(MemoryStore& store, SettingsTable& table) {
  REQUIRE(store.write(table.take_rows(), true));
  return std::move(*store.snapshot());
}

}  // namespace

TEST_CASE("the higher version of a record wins, in whatever order they come") {
  SettingsTable one, other;
  CHECK(put(one, "a", 1, "old") == Outcome::kTaken);
  CHECK(put(one, "a", 2, {}) == Outcome::kTaken);
  CHECK(put(one, "a", 2, "two at once", node(2)) == Outcome::kTaken);
  CHECK(put(other, "a", 2, "two at once", node(2)) == Outcome::kTaken);
  CHECK(put(other, "a", 2, {}) == Outcome::kOld);
  CHECK(put(other, "a", 1, "old") == Outcome::kOld);
  CHECK(one.all() == other.all());
  CHECK(one.hash(0) == other.hash(0));
  CHECK(*one.find("a")->value == "two at once");
}

TEST_CASE("one version with two values, as after a store came back from a copy, has one winner") {
  SettingsTable one, other;
  put(one, "a", 1, "x");
  put(other, "a", 1, "y");
  CHECK(one.hash(0) != other.hash(0));
  put(one, "a", 1, "y");
  put(other, "a", 1, "x");
  CHECK(one.all() == other.all());
}

TEST_CASE("names are texts without white space, up to their limit") {
  const std::string longest(limits::kSettingNameBytes, 'n');
  for (const auto& good : {std::string("a"), std::string("queue.emails/hwm"),
                           std::string("grüße.*.>"), longest}) {
    CHECK(check_setting_name(good));
  }
  for (const auto& bad : {std::string(), longest + "n", std::string("a b"), std::string("a\n"),
                          std::string("a\x7f"), std::string("a\xff"), std::string("a\xc2\xa0"),
                          std::string("a\0b", 3)}) {
    const auto checked = check_setting_name(bad);
    REQUIRE_FALSE(checked);
    CHECK(checked.error().code == Code::kInvalid);
  }
}

TEST_CASE("a table comes back from its rows as it was") {
  MemoryStore store;
  SettingsTable table;
  put(table, "a", 5, "value");
  put(table, "b", 6, "value");
  put(table, "b", 7, {});
  table.put("c", {8, node(2), wire::setting_sum(BytesView("v"))}, BytesView("v"), 1,
            wire::ChangeId::from_halves(1, 2));
  put(table, "long" + std::string(200, 'n'), 3, "value");
  SettingsTable again;
  CHECK(again.load(*stored(store, table)) == 0u);
  CHECK(again.all() == table.all());
  CHECK(again.hash(0) == table.hash(0));
  CHECK(again.removed() == 1);
  CHECK(again.top() == 8);
}

TEST_CASE("counters of removed records that were forgotten are not given again after a restart") {
  MemoryStore store;
  SettingsTable table;
  put(table, "a", 5, "value");
  put(table, "b", 9, {});
  CHECK_FALSE(table.forget_removed(8));
  CHECK(table.forget_removed(9));
  CHECK(table.find("b") == nullptr);
  SettingsTable again;
  REQUIRE(again.load(*stored(store, table)));
  CHECK(again.all().size() == 1);
  CHECK(again.top() == 9);
  CHECK(again.forgotten() == 9);
}

TEST_CASE("the digest leaves out what was removed up to a floor") {
  SettingsTable with, without;
  put(with, "a", 1, "value");
  put(without, "a", 1, "value");
  put(with, "b", 2, {});
  CHECK(with.hash(1) != without.hash(1));
  CHECK(with.hash(2) == without.hash(2));
}

TEST_CASE("a row that cannot be read is set aside with its reason, and the others are read") {
  MemoryStore store;
  SettingsTable table;
  put(table, "good", 1, "value");
  WriteBatch spoilt;
  spoilt.put(keys::setting("bad"), "not a record");
  REQUIRE(store.write(spoilt, true));
  SettingsTable again;
  CHECK(again.load(*stored(store, table)) == 1u);
  CHECK(again.find("good") != nullptr);
  CHECK(again.find("bad") == nullptr);
  CHECK(count_quarantined(*stored(store, again)) == 1u);
}

TEST_CASE("a node makes records up to its share, and takes twice as many of others") {
  SettingsTable table;
  const auto share = limits::kSettings / limits::kSettingsShare;
  const auto fill = [&](std::size_t from, std::size_t to, std::size_t shares) {
    for (auto i = from; i < to; ++i) {
      REQUIRE(put(table, "n" + std::to_string(i), i + 1, "", node(1), shares) == Outcome::kTaken);
    }
  };
  fill(0, share, 1);
  CHECK(put(table, "one more", share + 1, "", node(1)) == Outcome::kNoRoom);
  CHECK(put(table, "n0", share + 1, "") == Outcome::kTaken);  // what is there can be changed
  fill(share, 2 * share, 2);
  CHECK(put(table, "one more", 2 * share + 1, "", node(1), 2) == Outcome::kNoRoom);
  CHECK(put(table, "one more", 2 * share + 1, "", node(2), 1) == Outcome::kNoRoom);  // all together
  CHECK(put(table, "one more", 2 * share + 1, "", node(2), 2) == Outcome::kTaken);
}

TEST_CASE("bytes of values are bounded; what shrinks a full table is always taken") {
  SettingsTable table;
  const Bytes value(limits::kSettingBytes, 'v');
  const auto most = limits::kSettingsBytes / limits::kSettingsShare / limits::kSettingBytes;
  std::size_t taken = 0;
  const auto fits = [&] {
    return put(table, "n" + std::to_string(taken), taken + 1, value) == Outcome::kTaken;
  };
  while (taken < 2 * most && fits()) ++taken;
  CHECK(taken == most - 1);  // the names take some of the last one's room
  CHECK(put(table, "n0", taken + 1, {}) == Outcome::kTaken);
  CHECK(put(table, "again", taken + 2, value) == Outcome::kTaken);
}

}  // namespace headrace
