// OwnerRule: which nodes may store a client's jobs.
//
// A program can demand an owner. Without a demand, a node that leads to a replica set is preferred.
// A client that has used a set then accepts no single disk until an operator has dissolved the set.
//
// A plain value without a lock.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "core/call/calls.h"

namespace headrace::client {

// Whether the call goes to whichever owner the node has, and would do harm at the wrong owner. Such
// a call stores jobs, durable events or a schedule, or it searches or changes that owner's jobs.
bool needs_owner(const call::Any& call);
// Whether the node names no owner yet. A later greeting may name one.
bool may_find_owner(const Greeting& node);

class OwnerRule final {
 public:
  enum class Fit : std::uint8_t { kRefused, kAllowed, kPreferred };

  // `demanded` is a name or an ID, or empty.
  OwnerRule(std::string demanded, bool has_fallbacks)
      : demanded_(std::move(demanded)), has_fallbacks_(has_fallbacks) {}

  Fit fit(const Greeting& node) const;
  // Call with each greeting of the node in use.
  void follow(const Greeting& node);

  bool has_demand() const { return !demanded_.empty(); }
  // The ID of the demanded owner, or zero.
  const NodeId& demanded_id() const { return met_; }
  // The set that the client uses, or zero.
  const NodeId& set() const { return set_; }
  // The client has never found the demanded owner, and `node` has another owner. The demand is
  // probably wrong, so calls should not wait.
  bool is_hopeless(const Greeting& node) const;
  std::string why_refused(const Greeting& node) const;

 private:
  bool is_demanded(const Greeting& node) const;
  bool is_released_by(const Greeting& node) const;

  std::string demanded_;
  bool has_fallbacks_;
  NodeId met_;  // The demanded owner, once a node has led there.
  NodeId set_;
  std::string set_name_;
  NodeId set_reached_at_;
};

}  // namespace headrace::client
