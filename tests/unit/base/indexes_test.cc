#include <catch2/catch.hpp>
#include <map>
#include <set>
#include <string>

#include "core/base/inline_text.h"
#include "core/base/name_index.h"
#include "core/base/random.h"
#include "core/base/sorted_pointers.h"

namespace headrace {
namespace {

struct Named : InlineText<Named> {
  explicit Named(std::size_t& counter) : reads(counter) {}
  std::string_view name() const {
    ++reads;
    return text();
  }
  std::size_t& reads;
};

struct NameOfNamed {
  std::string_view operator()(const Named& object) const { return object.name(); }
};

// Puts all names into one table, with few distinct hashes. Some searches pass the table's end.
struct PoorHash {
  std::size_t operator()(std::string_view name) const {
    return std::hash<std::string_view>{}(name) | 0x01ff'ffffU;
  }
};

}  // namespace

TEST_CASE("NameIndex and SortedPointers agree with a map while they grow and shrink") {
  Random random(GENERATE(1U, 2U));
  std::size_t reads = 0;
  SortedPointers<Named::Ptr, NameOfNamed> sorted;
  NameIndex<Named, PoorHash> index;
  std::map<std::string, Named*> model;
  const auto object_at = [&](auto at) { return at == model.end() ? nullptr : at->second; };
  for (const unsigned percent_added : {90U, 50U, 0U, 90U}) {
    for (int step = 0; step < 4000; ++step) {
      const auto name = std::to_string(random.next() % 700);
      Named* known = object_at(model.find(name));
      REQUIRE(index.find(name) == known);
      REQUIRE(sorted.first() == object_at(model.begin()));
      REQUIRE(sorted.after(name) == object_at(model.upper_bound(name)));
      const bool adds = random.next() % 100 < percent_added;
      if (adds && known == nullptr) {
        auto object = Named::make(name, reads);
        model[name] = object.get();
        index.insert(*object);
        sorted.insert(std::move(object));
      } else if (!adds && known != nullptr) {
        model.erase(name);
        index.erase(*known);
        sorted.erase(*known);
      }
    }
  }
}

TEST_CASE("Names that collide under the standard hash spread over the tables of a NameIndex") {
  std::set<std::size_t> tables;
  for (int i = 0; i < 50'000; ++i) {
    const auto name = std::to_string(i);
    if (std::hash<std::string_view>{}(name) % 256 == 0) tables.insert(NameHash{}(name) % 256);
  }
  CHECK(tables.size() > 50);
}

TEST_CASE("An object that passes through both indexes in order costs a constant number of reads") {
  const std::size_t count = GENERATE(500U, 50'000U);
  std::size_t reads = 0;
  SortedPointers<Named::Ptr, NameOfNamed> sorted;
  NameIndex<Named> index;
  for (std::size_t i = 0; i < count; ++i) {
    auto object = Named::make(std::to_string(1'000'000 + i), reads);
    index.insert(*object);
    sorted.insert(std::move(object));
  }
  while (const Named* first = sorted.first()) {
    index.erase(*index.find(first->name()));
    sorted.erase(*first);
  }
  CHECK(reads < 10 * count);
}

}  // namespace headrace
