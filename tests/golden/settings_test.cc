// The bytes of shared records.
#include "core/wire/settings.h"
#include "tests/golden/golden.h"

namespace headrace::wire {

TEST_CASE("Messages about shared records have the bytes of the specification") {
  const BytesView answer("\x2a", 1), yes("\xc3", 1);
  const auto same = [](const std::string& name, Kind kind, const auto& message) {
    auto in = check_bytes(name, kind, message);
    auto read = message;
    read = {};
    REQUIRE(decode(in, read));
    CHECK(read == message);
  };
  const SettingEntry entry{"b", {2, kTwo, 257}};
  const std::vector<SettingRecord> records{{"b", 2, kTwo, answer}};
  same("setting_digest", Kind::kSettingDigest, SettingDigest{0x0123456789abcdef, 7, 256, 1, true});
  same("setting_digest_written_off", Kind::kSettingDigest, SettingDigest{0, 0, 0, kLastTurn, false, true});
  same("setting_range", Kind::kSettingRange,
       SettingRange{3, 7, "a", "c", {"s", 1, kOne, yes}, {entry}});
  same("setting_records", Kind::kSettingRecords, SettingRecords{3, {}, records});
  same("setting_changes", Kind::kSettingChanges, SettingChanges{{{"b", 3, kOne, {}}}});
  // Reckoned apart from this code, from what docs/internals/protocol.md says.
  CHECK(setting_hash(entry) == 0x4c8a56c0d635d42b);
  CHECK(setting_sum(answer) == 0x8601927d);
}

}  // namespace headrace::wire
