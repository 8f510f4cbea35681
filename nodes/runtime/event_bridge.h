// EventBridge: connects the Peer with the event plane and the callbacks of durable registrations.
// It carries out the Peer's actions about events, and tells each new Peer the node's registrations.
//
// Owned by the Loop and called by its thread. A result for a Peer that has ended is dropped.
#pragma once

#include "nodes/events/clients.h"
#include "nodes/events/durable_callbacks.h"
#include "nodes/threads/workers.h"

namespace headrace::runtime {

class EventBridge final {
 public:
  struct Parts {
    EventPlane& plane;
    DurableCallbacks& durables;
    Workers& callbacks;
    Log note;
    Clients::Post post;
    std::function<void()> request_turn;  // Makes the loop run another turn without waiting.
  };

  // `now` and `peer` are the loop's current time and Peer. The references must outlive this object.
  EventBridge(Parts parts, const Now& now, const std::unique_ptr<Peer>& peer)
      : parts_(std::move(parts)), now_(now), peer_(peer) {}

  void bind(std::uint64_t era);        // Call this when a Peer has opened.
  void unbind() { clients_.reset(); }  // Call this before that Peer ends.

  void set_registrations(Bytes registrations) {
    registrations_ = std::move(registrations);
    if (peer_) peer_->set_registrations(now_, registrations_);
  }
  void send_control(const NodeId& to, Bytes message) {
    if (peer_) peer_->send_event_control(to, std::move(message));
  }
  void follow_durable(const std::string& name);  // Tells the Peer whether `name` has a callback.

  void act(SystemEvent& action) { parts_.plane.publish_system(action.topic, action.params); }
  void act(HandleRows& action);
  void act(DurableEnded& action);
  void act(ClientSubscribe& action);
  void act(ClientChange& action) { clients_->change(action); }
  void act(ClientUnsubscribe& action) { clients_->unsubscribe(action); }
  void act(ClientPublish& action) { clients_->publish(action); }

 private:
  const Parts parts_;
  const Now& now_;
  const std::unique_ptr<Peer>& peer_;
  std::uint64_t era_ = 0;
  Bytes registrations_;
  std::unique_ptr<Clients> clients_;
};

}  // namespace headrace::runtime
