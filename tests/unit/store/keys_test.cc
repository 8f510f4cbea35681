#include "core/store/keys.h"

#include <catch2/catch.hpp>

using namespace headrace;

TEST_CASE("keys are the space's letter and big-endian numbers of fixed width") {
  CHECK(keys::contents(0x0102030405060708).view() == BytesView{"J\1\2\3\4\5\6\7\10", 9});
  CHECK(keys::lane(7).view() == BytesView{"L\0\0\0\7", 5});
  CHECK(keys::meta("format").view() == "mformat");
  CHECK(keys::piece(keys::payload(1), 0).view() == BytesView{"p\0\0\0\0\0\0\0\1", 9});
  CHECK(keys::piece(keys::payload(1), 2).view() == BytesView{"p\0\0\0\0\0\0\0\1\0\0\0\2", 13});
}

TEST_CASE("standings sort by segment, then the newest first") {
  CHECK(keys::standings({255, 0}).view() < keys::standings({256, 9}).view());
  CHECK(keys::standings({1, 256}).view() < keys::standings({1, 255}).view());
}

TEST_CASE("what is built is parsed to the same") {
  CHECK(keys::parse_lane(keys::lane(7)) == 7);
  CHECK(keys::parse_contents(keys::contents(8)) == 8);
  CHECK(keys::parse_view(keys::view(9)) == 9);
  CHECK(keys::parse_registration(keys::registration(11)) == 11);
  CHECK(keys::parse_standings(keys::standings({3, ~1ULL})) == keys::Standings{3, ~1ULL});
}

TEST_CASE("a key of another space, cut short or too long is not parsed") {
  const Bytes key(keys::contents(8).view());
  CHECK_FALSE(keys::parse_view(key));
  CHECK_FALSE(keys::parse_contents(key + "x"));
  for (std::size_t size = 0; size < key.size(); ++size) {
    CHECK_FALSE(keys::parse_contents(BytesView(key).substr(0, size)));
  }
}

TEST_CASE("a key says which space it is in") {
  CHECK(keys::in_space(keys::contents(1), keys::Space::kContents));
  CHECK_FALSE(keys::in_space(keys::contents(1), keys::Space::kPayload));
  CHECK_FALSE(keys::in_space({}, keys::Space::kContents));
}
