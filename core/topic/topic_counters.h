// TopicCounters: counts events by topic, in total and over the last one to two periods.
//
// The table has a row for each of up to limits::kCountedTopics topics, and one row for all others.
// When the table is too small, the topics that have fallen silent give up their rows. Their counts
// move to the row of the others, so the sum over all rows never falls.
//
// Plain state with one owner. A caller that keeps a Slot for each topic counts without a lookup.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "core/topic/topic_tree.h"
#include "headrace/limits/messages.h"

namespace headrace {

struct EventCounts {
  std::uint64_t published = 0;
  std::uint64_t delivered = 0, dropped = 0;  // These two count copies.

  EventCounts& operator+=(const EventCounts& other);
  bool operator==(const EventCounts&) const = default;
  void fields(auto& f) { f.number(published).number(delivered).number(dropped); }
};

struct TopicActivity {
  std::string topic{};  // Empty for the sum of the topics without a row.
  EventCounts total{};
  EventCounts recent{};  // Since the beginning of the previous period.

  void fields(auto& f) { f.text(topic, limits::kTopicBytes).one(total).one(recent); }
};

class TopicCounters final {
 public:
  // Remembers the row of one topic in one table.
  struct Slot {
    std::uint32_t row = 0;
    std::uint32_t layout = 0;
  };

  // The reference is valid until the next call. The empty topic names the row of the others.
  EventCounts& of(std::string_view topic) { return rows_[find_or_add(topic)].total; }
  EventCounts& of(std::string_view topic, Slot& slot) {
    if (slot.layout != layout_) slot = {find_or_add(topic), layout_};
    return rows_[slot.row].total;
  }

  void begin_period();
  EventCounts sum() const;
  // Appends the rows that have counted something.
  void list(std::vector<TopicActivity>& out) const;

 private:
  struct Row {
    EventCounts total{};
    // The totals at the beginning of this period and of the previous period.
    EventCounts at_current{}, at_previous{};
    std::string topic{};
  };

  std::uint32_t find_or_add(std::string_view topic);
  void remove_silent_rows();

  std::vector<Row> rows_{Row{}};  // The first row counts the others.
  std::unordered_map<std::string, std::uint32_t, StringHash, std::equal_to<>> by_topic_;
  std::uint32_t layout_ = 1;  // Changes whenever rows move.
};

}  // namespace headrace
