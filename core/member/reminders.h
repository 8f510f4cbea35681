// Reminders: repeatedly tells a member that this node suspects it, until the suspicion ends.
//
// Gossip about a suspicion stops after about a second. If the suspect was cut off during that time,
// it might otherwise learn of the suspicion too late to refute it. Only a node whose own probe has
// failed sends reminders, so a real death costs few messages and no new connection.
#pragma once

#include <set>

#include "core/member/shared.h"

namespace headrace {

class Reminders final {
 public:
  explicit Reminders(Shared& shared) : shared_(shared) {}

  void add(NodeId suspect);
  void tick();
  MonoTime next() const { return next_; }

 private:
  Shared& shared_;
  std::set<NodeId> suspects_;
  MonoTime next_ = kNever;
};

}  // namespace headrace
