#include <catch2/catch.hpp>

#include "core/base/random.h"
#include "core/member/advert_edit.h"
#include "core/member/held_advert.h"
#include "core/wire/codec.h"
#include "headrace/limits/membership.h"

using namespace headrace;

namespace {

Bytes noise(Random& random, std::size_t size) {
  Bytes bytes;
  while (bytes.size() < size) bytes.push_back(static_cast<char>(random.next()));
  return bytes;
}

}  // namespace

TEST_CASE("an edit makes the second text of the first, whatever they are") {
  Random random(1);
  for (int round = 0; round < 3'000; ++round) {
    Bytes before = noise(random, random.below(3'000));
    // Of few letters, so that much of it looks alike.
    if (round % 3 == 0) {
      for (char& c : before) c = static_cast<char>(c & 1);
    }
    Bytes after = before;
    for (auto hits = random.below(6); hits > 0; --hits) {
      const auto at = random.below(after.size() + 1);
      const auto put = noise(random, random.below(100));
      after.replace(at, random.below(100), put);
    }
    const auto steps = edit_between(before, after, 10'000);
    REQUIRE(steps);
    const auto made = apply_edit(before, *steps);
    REQUIRE(made);
    REQUIRE(*made == after);
  }
}

TEST_CASE("small changes at several places of a long text make a small edit") {
  Random random(2);
  const auto before = noise(random, 400'000);
  auto after = before;
  after.replace(300'000, 40, "");
  after.insert(200'000, Bytes(50, 'n'));
  after.replace(10, 2, "+");
  const auto steps = edit_between(before, after, 10'000);
  REQUIRE(steps);
  CHECK(steps->size() < 80);
  CHECK(apply_edit(before, *steps) == after);
}

TEST_CASE("an edit that would be longer than allowed is not made") {
  const Bytes before(1'000, 'a');
  CHECK(edit_between(before, before + Bytes(100, 'b'), 100));
  CHECK_FALSE(edit_between(before, before + Bytes(101, 'b'), 100));
}

TEST_CASE("steps that do not fit are refused, and so is what grows beyond the limit") {
  const auto steps = [](std::uint64_t keep, std::uint64_t drop, BytesView put) {
    Bytes bytes;
    wire::Writer(bytes).array(3).u64(keep).u64(drop).bin(put);
    return bytes;
  };
  CHECK(apply_edit("12345", steps(2, 3, "x")) == Bytes("12x"));
  CHECK_FALSE(apply_edit("12345", steps(2, 4, "x")));
  CHECK_FALSE(apply_edit("12345", steps(6, 0, "x")));
  CHECK_FALSE(apply_edit("12345", Bytes("\x92\x01\x01")));
  CHECK_FALSE(apply_edit("12345", ""));
  const Bytes full(limits::kAdvertBytes, 'x');
  CHECK(apply_edit(full, steps(0, 1, "y")));
  CHECK_FALSE(apply_edit(full, steps(0, 0, "y")));
}

TEST_CASE("the hash of an advert is that of the specification") {
  CHECK(advert_hash("registrations") == 0x6056b9e77df3161a);
  CHECK(advert_hash("\xff\xff\xff") == 0xaca858faf607dd39);
}

TEST_CASE("who is some versions behind follows the edits since, and whoever is too far does not") {
  Random random(3);
  HeldAdvert owner(1, 1, noise(random, 40'000));
  HeldAdvert reader = owner;
  const HeldAdvert late = owner;
  for (std::uint64_t version = 2; version <= 21; ++version) {
    auto bytes = owner.bytes();
    bytes.replace(random.below(bytes.size()), 10, noise(random, 30));
    owner.replace(version, bytes);
  }
  const auto news = owner.edits_since(1);
  REQUIRE(news.edits.size() == 20);
  REQUIRE(reader.follow(news));
  CHECK(reader.bytes() == owner.bytes());
  CHECK(reader.version() == 21);
  // Who has followed can answer others.
  CHECK(reader.edits_since(15) == owner.edits_since(15));
  for (std::uint64_t version = 22; version <= 1'000; ++version) {
    auto bytes = owner.bytes();
    bytes.replace(random.below(bytes.size()), 30, noise(random, 30));
    owner.replace(version, bytes);
  }
  CHECK(owner.edits_since(late.version()).edits.empty());
  CHECK_FALSE(owner.edits_since(999).edits.empty());
  CHECK(owner.memory() <= owner.bytes().size() * 5 / 4);
}

TEST_CASE("edits that begin elsewhere or lead to something else change nothing") {
  Random random(4);
  HeldAdvert owner(1, 1, noise(random, 4'000));
  HeldAdvert reader = owner;
  auto bytes = owner.bytes();
  bytes[7] ^= 1;
  owner.replace(2, bytes);
  const auto news = owner.edits_since(1);
  auto wrong = news;
  wrong.hash ^= 1;
  CHECK_FALSE(reader.follow(wrong));
  wrong = news;
  wrong.edits[0].from = 0;
  CHECK_FALSE(reader.follow(wrong));
  wrong = news;
  wrong.edits.clear();
  CHECK_FALSE(reader.follow(wrong));
  CHECK(reader.version() == 1);
  CHECK(reader.follow(news));
}

TEST_CASE("a huge advert is not copied for each of many edits") {
  HeldAdvert reader(1, 1, Bytes(limits::kAdvertBytes, 'x'));
  wire::AdvertEdits news;
  news.version = 1'000;
  news.hash = advert_hash(reader.bytes());
  for (std::uint64_t from = 1; from <= limits::kAdvertEdits; ++from) {
    news.edits.push_back({from, Bytes("\x90")});
  }
  CHECK_FALSE(reader.follow(news));
  news.edits.resize(limits::kAdvertEditWork / limits::kAdvertBytes);
  CHECK(reader.follow(news));
}
