// OverflowQueue: what waits for somebody slow, in order, and what of it gives way to something new.
//
// `Item` has `std::string_view topic() const`, whose bytes stay where they are when the item moves
// in here. Plain state with one owner, who keeps the account of the items' sizes. No limit of its
// own: push() makes room until the owner says that it fits.
#pragma once

#include <cstddef>
#include <functional>
#include <iterator>
#include <list>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "headrace/overflow.h"

namespace headrace {

template <typename Item>
class OverflowQueue final {
 public:
  explicit OverflowQueue(Overflow overflow) : latest_(overflow == Overflow::kKeepLatest) {}
  OverflowQueue(OverflowQueue&&) noexcept = default;
  OverflowQueue& operator=(OverflowQueue&&) noexcept = default;

  bool empty() const { return items_.empty(); }
  std::size_t size() const { return items_.size(); }
  Item& back() { return items_.back(); }
  const Item& back() const { return items_.back(); }

  // Drops the one that `item` replaces, then the oldest, until `fits()` or nothing is left; each is
  // shown to `dropped` first. An item for which `stays` is true can only be replaced.
  template <typename Fits, typename Dropped>
  void push(Item item, const Fits& fits, const Dropped& dropped,
            bool (*stays)(const Item&) = nullptr) {
    auto behind = items_.end();  // what `item` is put before
    if (latest_) {
      if (const auto at = places_.find(item.topic()); at != places_.end()) {
        const auto old = at->second;
        places_.erase(at);
        dropped(*old);
        behind = items_.erase(old);
        last_staying_.reset();
      }
    }
    auto oldest = last_staying_ ? std::next(*last_staying_) : items_.begin();
    while (oldest != items_.end() && !fits()) {
      if (stays != nullptr && stays(*oldest)) {
        last_staying_ = oldest++;
        continue;
      }
      if (behind == oldest) ++behind;
      dropped(*oldest);
      if (latest_) places_.erase(oldest->topic());
      oldest = items_.erase(oldest);
    }
    const auto at = items_.insert(behind, std::move(item));
    if (latest_) places_.emplace(at->topic(), at);
  }
  // The oldest. Not when empty().
  Item pop() {
    if (latest_) places_.erase(items_.front().topic());
    if (last_staying_ == items_.begin()) last_staying_.reset();
    Item item = std::move(items_.front());
    items_.pop_front();
    return item;
  }
  // What pop() gave, and nothing was pushed since that replaces it.
  const Item& front() const { return items_.front(); }
  void put_back(Item item) {
    last_staying_.reset();
    items_.push_front(std::move(item));
    if (latest_) places_.emplace(items_.front().topic(), items_.begin());
  }

 private:
  using Items = std::list<Item>;

  bool latest_;
  Items items_;
  std::optional<typename Items::iterator> last_staying_;  // It and all items before it stay.
  std::unordered_map<std::string_view, typename Items::iterator> places_;  // by topic, if latest_
};

}  // namespace headrace
