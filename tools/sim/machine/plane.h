// Plane: the event plane of a simulated node: its EventMachine, in one thread and without locks, and
// what its program makes of it.
//
// Owned by an EventProgram, which calls run() for each registration that has something to do. The
// Machine calls flush() in each turn. Outlives a Peer that begins anew.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "core/event/event_machine.h"
#include "core/peer/peer.h"
#include "core/router/call_actions.h"
#include "tools/sim/events.h"

namespace headrace::sim {

class Plane final : public EventPort {
 public:
  // What a program calls its registration by.
  using Wish = std::size_t;
  // Parameters of its answer, if the event is a request that it answers.
  using Act =
      std::function<std::optional<Bytes>(Wish, const EventOrigin&, const wire::EventMessage&)>;
  using Emit = std::function<void(const NodeId& to, Bytes frame)>;

  Plane(const EventQueue& time, NodeId self, Incarnation life);
  void restart(Incarnation life);

  // `wanted` must be valid. `takes`: each callback, if it is slow for good; else 0.
  void add(Wish wish, const Wanted& wanted, Nanos takes);
  void remove(Wish wish);
  // As nodes/events/clients.h.
  void serve(const ClientSubscribe& action);
  void serve(const ClientChange& action);
  void serve(const ClientUnsubscribe& action);
  // Waits for room, up to `patience`, at nodes that move.
  void publish(const Now& now, std::string_view topic, BytesView params, BytesView payload,
               Nanos patience, bool retain);
  void ask(const Now& now, std::string_view topic, BytesView params, BytesView payload,
           Nanos patience, bool all, OpenRequests::Done done);

  void set_member(const NodeId& node, Incarnation life, BytesView registrations) override;
  void remove_member(const NodeId& node) override;
  void remove_leaving_member(const NodeId& node) override;
  void forget_member(const NodeId& node) override { machine_.forget_member(node, time_.now()); }
  void receive(const Now& now, const NodeId& from, Incarnation life, BytesView message,
               const std::shared_ptr<const void>& frame) override;

  // The loop.
  void flush(Peer& peer, const Now& now, const Emit& emit);
  void tick(MonoTime now);
  MonoTime next_timer() const { return machine_.next_timer(); }
  void invariants() const { machine_.invariants(); }

  // Workers: one batch of callbacks, which took so long. False if nothing waits: then it is told as runnable again.
  std::vector<RegistrationId> take_runnable() { return std::exchange(runnable_, {}); }
  bool run(RegistrationId id, Nanos took, const Act& act);
  // Of a slow one, run() ends a callback and begins the next. What that takes; 0 if none has begun.
  Nanos busy_for(RegistrationId id) const;

  // What it holds registered, and what it believes of others.
  const std::vector<Interest>& interests() { return machine_.intake().advert().interests; }
  const std::vector<Interest>& interests_of(const NodeId& node) const;
  const EventIntake::Counts& counts() const { return machine_.intake().counts(); }
  std::uint64_t dropped() const { return machine_.sender().dropped(); }
  std::uint64_t dropped(Wish wish) const;  // by its queue, or before it

 private:
  struct Program {
    Wish wish = 0;
    Nanos takes{0};
    std::optional<EventBatch> running{};  // of a slow one
    EventIntake::Progress progress{};
    Nanos last_request{0};  // what it took
    std::uint64_t subscription = 0;  // Of a client. `wish` is then unused.
  };
  struct ForClient {
    std::uint64_t subscription = 0;
    EventOrigin origin;
    wire::EventMessage event;
  };
  EventMachine::Output settle(MonoTime now);
  bool run_slowly(RegistrationId id, Program& program, const Act& act);
  void run_next(Program& program, EventBatch& batch, Nanos took, const Act& act);
  void answer(const EventBatch& batch, const Bytes& params, MonoTime now);

  const EventQueue& time_;
  std::map<RegistrationId, Program> programs_;
  EventMachine machine_;
  std::vector<RegistrationId> runnable_;
  std::map<std::uint64_t, RegistrationId> of_clients_;
  std::vector<ForClient> for_clients_;
  std::map<NodeId, std::vector<Interest>> known_;
  std::uint64_t last_request_ = 0;
};

}  // namespace headrace::sim
