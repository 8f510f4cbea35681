// Probes: checks the links from this host to each other member, and to the set's node.
//
// Heartbeats are small, use only the control lane, and never pass between two backups. A probe is
// larger than an Ethernet frame and uses the data lane, and its answer uses the control lane. The
// answer also carries the other host's clock. The results go into the Context.
#pragma once

#include "core/replica/context.h"

namespace headrace::replica {

class Probes final {
 public:
  explicit Probes(Context& context) : self_(context) {}

  void on_probe(const NodeId& from, const Head& head, const Probe& probe);
  void on_reply(const NodeId& from, const ProbeReply& reply);
  void tick();
  MonoTime next_timer() const { return self_.config().members.size() > 1 ? due_at_ : kNever; }

 private:
  void send(const NodeId& to, Probe::Way way);

  Context& self_;
  MonoTime due_at_ = MonoTime::min();
};

}  // namespace headrace::replica
