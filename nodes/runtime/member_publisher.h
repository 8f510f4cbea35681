// MemberPublisher: shows the Peer's members to the other threads, and reports their changes as
// events and log messages. It also tells the other threads when the node has learned the cluster.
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
  // All references must outlive the publisher. `discovers`: the node sends beacons.
  MemberPublisher(Board& board, EventPlane& plane, const Log& note, bool discovers)
      : board_(board), plane_(plane), note_(note), discovers_(discovers) {}

  void on_first_beacon(MonoTime now);
  void on_changed() { changed_ = true; }
  void on_ready() { has_joined_ = true; }  // See Peer::ready().
  // Call this after each turn of the Peer, and at next_timer() at the latest.
  void publish(const Peer& peer, const Now& now);
  MonoTime next_timer(const Peer& peer) const;

 private:
  MonoTime discovery_ends(const Peer& peer) const;
  MonoTime listeners_known_at(const Peer& peer) const;

  Board& board_;
  EventPlane& plane_;
  const Log& note_;
  const bool discovers_;
  MemberNews news_;
  bool changed_ = true;
  bool has_joined_ = false, has_discovered_ = false;
  bool is_ready_ = false, knows_listeners_ = false;  // As told to the Board and to the EventPlane.
  MonoTime alone_at_ = kNever;  // When the node stops waiting for an answer to its first beacon.
  MonoTime met_at_ = kNever;    // When the node first knew another member.
  MonoTime published_at_ = MonoTime::min();
};

}  // namespace headrace::runtime
