#include "nodes/runtime/event_bridge.h"

namespace headrace::runtime {

void EventBridge::bind(std::uint64_t era) {
  era_ = era;
  const auto with_peer = [this, era](const std::function<void(Peer&)>& use) {
    if (peer_ && era == era_) use(*peer_);
    parts_.request_turn();
  };
  clients_ = std::make_unique<Clients>(parts_.plane, with_peer, parts_.post);
  for (const auto& name : parts_.durables.names()) follow_durable(name);
  if (!registrations_.empty()) peer_->set_registrations(now_, registrations_);
}

void EventBridge::follow_durable(const std::string& name) {
  if (peer_ && peer_->config().has_store) peer_->attend(name, parts_.durables.has(name));
}

void EventBridge::act(HandleRows& action) {
  parts_.callbacks.push([this, era = era_, rows = std::move(action)] {
    parts_.durables.run(rows, [this, era, name = rows.name](const DurableCallbacks::Outcome& end) {
      parts_.post([this, era, name, end] {
        if (peer_ && era == era_) peer_->on_rows_handled(name, end.handled, end.error, end.give_up);
        follow_durable(name);
      });
    });
  });
}

void EventBridge::act(DurableEnded& action) {
  const auto id = parts_.durables.end(action.name);
  parts_.callbacks.push([this, id] { parts_.plane.remove_registration(id); });
}

void EventBridge::act(ClientSubscribe& action) {
  if (auto subscribed = clients_->subscribe(action); !subscribed) {
    parts_.note(LogCode::warning("event.client_registration_failed"),
                "a client's registration failed: " + subscribed.error().message);
  }
}

}  // namespace headrace::runtime
