// EventIntake: large payloads, which arrive in pieces.
#include <algorithm>

#include "core/base/timers/events.h"
#include "core/event/event_intake.h"
#include "headrace/limits/events.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/windows.h"

namespace headrace {

// One whose payload came in pieces. False if there is no room for it.
bool EventIntake::take_whole(Source& source, const EventOrigin& origin, wire::EventMessage event,
                             MonoTime now) {
  if (!source.whole) {
    source.window.report();
    auto payload = source.blobs.take(event.blob);
    if (!payload) {
      lose_payloads(source, 1);
      return true;
    }
    source.whole = std::make_shared<Whole>(Whole{origin.hold, std::move(*payload)});
  }
  event.payload = source.whole->payload;
  const auto bytes = origin.bytes + event.payload.size();
  if (!take_event(source, {origin.node, origin.life, source.whole, bytes}, event, 0, now)) {
    return false;
  }
  source.whole.reset();
  return true;
}

void EventIntake::take_piece(Source& source, const wire::BlobPiece& piece, MonoTime now) {
  source.window.report();  // its sender has few pieces under way
  source.piece_at = now;
  idle_at_ = std::min(idle_at_, now + timers::kEventPiecesKept);
  if (piece.offset > 0 || make_room(source, piece.total)) source.blobs.add(piece);
}

// For a payload of `source`. False if that holds most itself.
bool EventIntake::make_room(const Source& source, std::size_t bytes) {
  for (;;) {
    std::size_t all = 0;
    Source* most = nullptr;
    for (const auto& [node, other] : sources_) {
      const auto held = other->blobs.held_bytes();
      all += held;
      if (most == nullptr || held > most->blobs.held_bytes()) most = other.get();
    }
    if (all + bytes <= limits::kAssembledBytes) return true;
    if (most->blobs.held_bytes() <= source.blobs.held_bytes() + bytes) return false;
    most->blobs.drop_largest();
  }
}

void EventIntake::drop_idle(MonoTime now) {
  idle_at_ = kNever;
  for (const auto& [node, source] : sources_) {
    // What is held back may hold their rest.
    const bool idle = source->pending.empty() && now >= source->piece_at + timers::kEventPiecesKept;
    if (idle) drop_unfinished(*source);
    if (source->blobs.size() > 0) idle_at_ = now + timers::kEventPiecesKept;
  }
}

// Nobody will name them, so they are counted here.
void EventIntake::drop_unfinished(Source& source) {
  lose_payloads(source, source.blobs.size());
  source.blobs.clear();
}

}  // namespace headrace
