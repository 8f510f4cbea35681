// MemberPublisher: shows the Peer's members to the other threads, and reports their changes as
// events and log messages.
//
// Owned by the Loop and called by its thread. Nothing blocks.
#pragma once

#include "core/peer/peer.h"
#include "nodes/events/event_plane.h"
#include "nodes/runtime/board.h"
#include "nodes/runtime/member_news.h"

namespace headrace::runtime {

class MemberPublisher final {
 public:
  // All arguments must outlive the publisher.
  MemberPublisher(Board& board, EventPlane& plane, const Log& note)
      : board_(board), plane_(plane), note_(note) {}

  void on_changed() { changed_ = true; }
  // The next publish() shows the members without delay, and then ends the waits of wait_ready().
  void on_ready() { becomes_ready_ = true; }
  // Call this after each turn of the Peer, and at next_timer() at the latest.
  void publish(const Peer& peer, const Now& now);
  MonoTime next_timer(const Peer& peer) const;

 private:
  Board& board_;
  EventPlane& plane_;
  const Log& note_;
  MemberNews news_;
  bool changed_ = true;
  bool becomes_ready_ = false;
  MonoTime published_at_ = MonoTime::min();
};

}  // namespace headrace::runtime
