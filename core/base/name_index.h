// NameIndex: finds objects by their name(), and does not own them. An entry takes about 20 bytes.
//
// The index consists of 256 hash tables with linear probing. The tables grow and shrink at
// different times, without reading the objects, so no call takes long. One thread.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

namespace headrace {

// SipHash with a random key for each process, so that a caller cannot choose names that collide.
// An index cannot be iterated, so the key has no effect on a simulated run.
struct NameHash {
  std::size_t operator()(std::string_view name) const;
};

template <typename T, typename Hash = NameHash>
class NameIndex final {
 public:
  template <typename Name>
  T* find(const Name& name) const {
    const std::size_t hash = Hash{}(name);
    if (tables_.empty() || tables_[hash % kTables].used == 0) return nullptr;
    const Table& table = tables_[hash % kTables];
    for (auto at = table.home(tag_of(hash));; at = table.next(at)) {
      T* object = table.slots[at].object;
      if (object == nullptr || (table.slots[at].tag == tag_of(hash) && object->name() == name))
        return object;
    }
  }

  void insert(T& object) {
    const std::size_t hash = Hash{}(object.name());
    tables_.resize(kTables);
    Table& table = tables_[hash % kTables];
    // The last term gives the tables different sizes.
    if (5 * ++table.used > 4 * table.slots.size()) table.resize(2 * table.used + hash % kSpare);
    table.place({&object, tag_of(hash)});
  }

  // The object must be in the index.
  void erase(const T& object) {
    const std::size_t hash = Hash{}(object.name());
    Table& table = tables_[hash % kTables];
    auto at = table.home(tag_of(hash));
    while (table.slots[at].object != &object) at = table.next(at);
    table.slots[at] = {};
    for (at = table.next(at); table.slots[at].object != nullptr; at = table.next(at))
      table.place(std::exchange(table.slots[at], {}));
    if (8 * (--table.used + kSpare) < table.slots.size()) table.resize(2 * table.used + kSpare);
  }

 private:
  static constexpr std::size_t kTables = 256, kSpare = 16;

  struct [[gnu::packed]] Slot {
    T* object = nullptr;
    std::uint32_t tag = 0;
  };
  struct Table {
    std::vector<Slot> slots{};
    std::size_t used = 0;

    std::size_t home(std::uint64_t tag) const { return tag * slots.size() >> 32; }
    std::size_t next(std::size_t at) const { return at + 1 < slots.size() ? at + 1 : 0; }
    void place(Slot slot) {
      auto at = home(slot.tag);
      while (slots[at].object != nullptr) at = next(at);
      slots[at] = slot;
    }
    void resize(std::size_t size) {
      for (const Slot slot : std::exchange(slots, std::vector<Slot>(size))) {
        if (slot.object != nullptr) place(slot);
      }
    }
  };

  static std::uint32_t tag_of(std::size_t hash) { return static_cast<std::uint32_t>(hash); }

  std::vector<Table> tables_;
};

}  // namespace headrace
