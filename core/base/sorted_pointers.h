// SortedPointers: raw or owning pointers, sorted by the key that KeyOf returns for their objects.
//
// The pointers are in blocks, so an entry takes about 10 bytes instead of the 48 of a std::set.
// A call takes O(1) near either end, and otherwise O(log n). Keys must be distinct, and must not
// change while their objects are in the set. One thread.
#pragma once

#include <algorithm>
#include <iterator>
#include <memory>
#include <set>
#include <vector>

namespace headrace {

template <typename Pointer, typename KeyOf>
class SortedPointers final {
 public:
  using Object = typename std::pointer_traits<Pointer>::element_type;

  // These three return null if there is no such object.
  Object* first() const { return blocks_.empty() ? nullptr : &*blocks_.begin()->items.front(); }
  Object* after(const auto& key) const {
    return find_after(key, [](const Object&) { return true; });
  }
  Object* find_after(const auto& key, const auto& matches) const {
    if (blocks_.empty()) return nullptr;
    auto block = block_for(key);
    for (auto at = position_after(*block, key);; at = block->items.begin()) {
      for (; at != block->items.end(); ++at) {
        if (matches(**at)) return &**at;
      }
      if (++block == blocks_.end()) return nullptr;
    }
  }

  void insert(Pointer pointer) {
    if (blocks_.empty()) return add_block(blocks_.end(), &pointer, &pointer + 1);
    const auto block = block_for(KeyOf{}(*pointer));
    const auto at = position_after(*block, KeyOf{}(*pointer));
    auto& items = block->items;
    items.insert(at, std::move(pointer));
    if (items.size() < kBlock) return;
    add_block(std::next(block), items.begin() + kBlock / 2, items.end());
    items.resize(kBlock / 2);
    items.shrink_to_fit();
  }

  // The object must be in the set.
  void erase(const Object& object) {
    const auto block = &object == first() ? blocks_.begin() : block_for(KeyOf{}(object));
    auto& items = block->items;
    items.erase(std::ranges::find(items, &object, [](const Pointer& item) { return &*item; }));
    if (4 * items.size() < items.capacity()) items.shrink_to_fit();
    if (items.empty()) blocks_.erase(block);
  }

 private:
  static constexpr std::size_t kBlock = 128;

  struct Block {
    mutable std::vector<Pointer> items{};  // Never empty. No change alters the order of the blocks.
  };
  struct Less {
    using is_transparent = void;  // NOLINT(readability-identifier-naming)
    static auto key(const Block& block) { return KeyOf{}(*block.items.front()); }
    static auto key(const Pointer& item) { return KeyOf{}(*item); }
    static auto key(const auto& given) { return given; }
    bool operator()(const auto& a, const auto& b) const { return key(a) < key(b); }
  };

  auto block_for(const auto& key) const {
    if (!Less{}(key, *blocks_.rbegin())) return std::prev(blocks_.end());
    if (!Less{}(blocks_.begin()->items.back(), key)) return blocks_.begin();
    return std::prev(blocks_.upper_bound(key));
  }
  static auto position_after(const Block& block, const auto& key) {
    if (Less{}(block.items.back(), key)) return block.items.end();
    return std::upper_bound(block.items.begin(), block.items.end(), key, Less{});
  }
  void add_block(auto before, auto from, auto to) {
    blocks_.insert(before, Block{{std::make_move_iterator(from), std::make_move_iterator(to)}});
  }

  std::set<Block, Less> blocks_;
};

}  // namespace headrace
