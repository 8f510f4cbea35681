#include "core/outbox/retained_rows.h"

#include "core/base/utf8.h"
#include "core/store/keys.h"
#include "core/store/quarantine.h"
#include "headrace/limits/events.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/shares.h"

namespace headrace::outbox {
namespace {

Bytes retained_key(std::string_view topic) {
  return Bytes(keys::space(keys::Space::kRetained).view()).append(topic);
}

bool clears(const EventRow& event) { return event.params.empty() && event.payload.empty(); }

// The size of the event's encoding, for which the payload need not be copied.
std::size_t retained_size(EventRow event) {
  const auto payload = std::exchange(event.payload, {});
  return event.bytes().size() + payload.size();
}

// The holder follows the event in its row. Old rows have none.
BytesView holder_in(BytesView row, const EventRow& event) {
  wire::Reader in(row.substr(std::min(row.size(), event.bytes().size())));
  const auto holder = in.at_end() ? BytesView{} : in.text(limits::kNameBytes);
  return in.ok() ? holder : BytesView{};
}

}  // namespace

RetainedRows::RetainedRows()
    : topic_shares_(limits::kRetainedTopics, limits::kCredentialRetainedTopics, "retained topics"),
      byte_shares_(limits::kRetainedBytes, limits::kCredentialRetainedBytes,
                   "bytes of retained events") {}

Result<void> RetainedRows::open(Turn& turn, const Snapshot& store,
                                const std::function<void(const EventRow&)>& found) {
  return walk(store, retained_key({}), retained_key({}), [&](BytesView topic, BytesView value) {
    const auto row = unsealed(value);
    if (auto event = EventRow::read(row)) {
      event->holder = holder_in(row, *event);
      count(topic, retained_size(*event), event->holder);
      found(*event);
    } else {
      const auto why = "the retained event of " + shown(topic) + " is damaged";
      quarantine(turn.batch(Level::kDisk), retained_key(topic), value, why);
      turn.note(LogCode::warning("durable.retained_event_damaged"), why);
    }
    return true;
  });
}

Result<void> RetainedRows::check(const Changes& changes, std::string_view holder) const {
  if (changes.empty()) return {};
  // The replaced events make room first.
  std::size_t kept_topics = by_topic_.size();
  std::size_t kept_bytes = bytes_;
  Shares topic_shares = topic_shares_;
  Shares byte_shares = byte_shares_;
  std::size_t new_topics = 0;
  std::size_t new_bytes = 0;
  for (const auto& [topic, event] : changes) {
    if (const auto old = by_topic_.find(topic); old != by_topic_.end()) {
      --kept_topics;
      kept_bytes -= old->second.bytes;
      topic_shares.release(old->second.holder, 1);
      byte_shares.release(old->second.holder, old->second.bytes);
    }
    if (clears(event)) continue;
    ++new_topics;
    new_bytes += retained_size(event);
  }
  const std::string remedy =
      "to clear a topic, publish a retained event without parameters and payload";
  if (kept_topics + new_topics > limits::kRetainedTopics ||
      kept_bytes + new_bytes > limits::kRetainedBytes) {
    return fail(Code::kFull, "a node retains at most " + std::to_string(limits::kRetainedTopics) +
                                 " topics and " + std::to_string(limits::kRetainedBytes >> 20) +
                                 " MiB: " + remedy);
  }
  return topic_shares.check(holder, new_topics, remedy).and_then([&] {
    return byte_shares.check(holder, new_bytes, remedy);
  });
}

void RetainedRows::put(WriteBatch& batch, const EventRow& event, std::string_view holder) {
  if (const auto old = by_topic_.find(event.topic); old != by_topic_.end()) {
    bytes_ -= old->second.bytes;
    topic_shares_.release(old->second.holder, 1);
    byte_shares_.release(old->second.holder, old->second.bytes);
    by_topic_.erase(old);
  }
  if (clears(event)) return batch.erase(retained_key(event.topic));
  count(event.topic, retained_size(event), holder);
  Bytes row = event.bytes();  // The publisher's own bytes could end with a forged holder.
  EventRow::set(row, EventRow::kNamed, false);
  if (!holder.empty()) wire::Writer(row).text(holder);
  record::put(batch, retained_key(event.topic), kRowVersion, row);
}

void RetainedRows::count(std::string_view topic, std::size_t bytes, std::string_view holder) {
  by_topic_.emplace(topic, Entry{bytes, std::string(holder)});
  bytes_ += bytes;
  topic_shares_.take(holder, 1);
  byte_shares_.take(holder, bytes);
}

}  // namespace headrace::outbox
