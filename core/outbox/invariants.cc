// The invariants of durable events: the relay, its lines and the receiving ends of streams.
#include <algorithm>

#include "core/base/invariant.h"
#include "core/outbox/relay.h"
#include "headrace/limits/durable.h"

namespace headrace::outbox {

void Line::invariants() const {
  HEADRACE_INVARIANT(
      head_.purged <= head_.done && head_.done <= head_.tail && head_.drop_to <= head_.tail,
      "A row is appended before it leaves or is dropped, and leaves before it is purged.");
  HEADRACE_INVARIANT(synced_ <= sealed_ && sealed_ <= written_ && written_ <= head_.tail,
                     "A row is appended, written, sealed and synced in this order.");
  HEADRACE_INVARIANT(open_.starts.size() == head_.tail - written_,
                     "The open chunk holds exactly the rows that are not written yet.");
  HEADRACE_INVARIANT(
      changed_ ? std::ranges::count(lines_.changed_, this) == 1 : sealed_ == head_.tail,
      "A line with unsealed changes is listed for the next seal.");
  HEADRACE_INVARIANT(!woken_ || std::ranges::count(lines_.woken_, this) == 1,
                     "A woken line is listed for the end of the turn.");
  Number last = head_.done;
  std::size_t bytes = 0;
  for (const Chunk& chunk : hand_) {
    HEADRACE_INVARIANT(chunk.first <= last + 1 && last < chunk.last && chunk.last <= written_,
                       "The cached chunks hold written rows, from the first row on without a gap.");
    last = chunk.last;
    bytes += sizeof chunk + chunk.data.size();
  }
  HEADRACE_INVARIANT(hand_bytes_ == bytes && bytes <= lines_.at_hand_,
                     "A line and its store count the bytes of the line's cached chunks.");
}

void Lines::invariants() const {
  for (auto at = timers_.begin(); at != timers_.end(); ++at) {
    const auto& timer = at->second->timer_;
    HEADRACE_INVARIANT(timer && &**timer == &*at, "A line has at most one timer, and knows it.");
  }
  for (const Line* line : woken_) {
    HEADRACE_INVARIANT(line->woken_, "Only woken lines are listed for the end of the turn.");
  }
  for (const Line* line : changed_) {
    HEADRACE_INVARIANT(line->changed_, "Only changed lines are listed for the next seal.");
  }
}

void Stream::invariants() const {
  Line::invariants();
  HEADRACE_INVARIANT(head().stream.acked <= head().done,
                     "An acknowledged row has left its stream.");
  HEADRACE_INVARIANT(sent_ <= head().tail && (phase_ != Phase::kOpen || passed_ <= head().tail),
                     "A stream sends only its own rows, and an open receiver passes only those.");
  Number last = 0;
  std::size_t bytes = 0;
  for (const auto& [number, size] : flights_) {
    HEADRACE_INVARIANT(last < number && number <= sent_,
                       "The messages in flight hold sent rows in ascending order.");
    last = number;
    bytes += size;
  }
  HEADRACE_INVARIANT(flying_ == bytes, "A stream counts the bytes of its messages in flight.");
}

void Inbox::invariants() const {
  Line::invariants();
  const Number running_to = head().inbox.running_to;
  HEADRACE_INVARIANT(running_to <= head().tail, "A callback handles only rows of its inbox.");
  HEADRACE_INVARIANT(busy() || (running_to <= head().done && !handled_),
                     "An idle inbox has no rows with its callback, and no outcome to record.");
  HEADRACE_INVARIANT(first_ <= head().done + 1, "A callback begins with the first waiting row.");
  HEADRACE_INVARIANT(lines().suspect != this || busy(),
                     "An inbox keeps other suspects of a crash waiting only while it runs.");
}

void Marks::invariants() const {
  std::size_t due = 0;
  for (const auto& [name, end] : ends_) {
    HEADRACE_INVARIANT(end.past.passed.size() <= limits::kStreamMemory &&
                           end.past.skipped.size() <= limits::kStreamMemory &&
                           end.past.again.size() <= limits::kStreamRetries,
                       "The remembered past of a stream stays within its limits.");
    due += end.due ? 1 : 0;
  }
  HEADRACE_INVARIANT(due_.size() == due, "Exactly the streams that await an ack are listed.");
  HEADRACE_INVARIANT(due > 0 || (!wrote_ && taken_ == 0), "A mark that moves is acknowledged.");
  HEADRACE_INVARIANT(taken_ <= unsynced_, "The rows of this turn are counted as not yet synced.");
}

void Relay::invariants() const {
  lines_.invariants();
  marks_.invariants();
  unrouted_->invariants();
  unmatched_.invariants();
  for (const auto& [name, inbox] : inboxes_) inbox->invariants();
  for (const auto& [to, stream] : streams_) {
    stream->invariants();
    const Registered* registration = registrations_.find(to.first, to.second);
    if (registration == nullptr) continue;
    HEADRACE_INVARIANT(registration->stream == stream.get() &&
                           stream->head().generation == registration->record.generation,
                       "A registration has the stream of its name, in its own generation.");
    HEADRACE_INVARIANT(to.first != config_.self || inboxes_.contains(to.second),
                       "A registration of this node has an inbox.");
  }
  retained_.invariants();
}

void RetainedRows::invariants() const {
  std::size_t bytes = 0, held = 0;
  for (const auto& [topic, entry] : by_topic_) {
    bytes += entry.bytes;
    if (!entry.holder.empty()) ++held;
  }
  HEADRACE_INVARIANT(bytes_ == bytes, "The relay counts its retained events' bytes.");
  HEADRACE_INVARIANT(topic_shares_.total() == held, "Each retained event counts for its holder.");
}

}  // namespace headrace::outbox
