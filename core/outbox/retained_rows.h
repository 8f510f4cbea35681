// RetainedRows: the stored last event of each topic, and the limits on these events.
//
// Owned by the Relay. One thread. Only open() blocks.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "core/base/shares.h"
#include "core/call/event_row.h"
#include "core/outbox/line_rows.h"
#include "core/turn/turn.h"

namespace headrace::outbox {

class RetainedRows final {
 public:
  RetainedRows();

  // Passes each stored event to `found`, with its holder. Fails with kStore.
  Result<void> open(Turn& turn, const Snapshot& store,
                    const std::function<void(const EventRow&)>& found);

  // The events that one commit retains, by topic.
  using Changes = std::map<std::string_view, EventRow>;
  // Fails with kFull if the events exceed the node's limits or the share of `holder`.
  Result<void> check(const Changes& changes, std::string_view holder) const;
  // Replaces the event of the topic. An event without parameters and payload only removes it.
  void put(WriteBatch& batch, const EventRow& event, std::string_view holder);

  void invariants() const;

 private:
  struct Entry {
    std::size_t bytes = 0;
    std::string holder{};
  };

  void count(std::string_view topic, std::size_t bytes, std::string_view holder);

  std::map<std::string, Entry, std::less<>> by_topic_;
  std::size_t bytes_ = 0;
  Shares topic_shares_;
  Shares byte_shares_;
};

}  // namespace headrace::outbox
