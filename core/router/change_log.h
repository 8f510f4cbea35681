// ChangeLog: logs each change that a client or another node makes, and who has made the change.
//
// The node that a client talks to names the person. If that node forwards the call, the node that
// serves the call logs the change too, and names the forwarding node. Adding jobs and publishing
// are work and not changes. The values of settings and registrations may be secrets, and are left
// out.
//
// Owned by the CallRouter and called by its thread. Nothing blocks.
#pragma once

#include <deque>
#include <map>
#include <string>

#include "core/call/calls.h"
#include "core/context/node_context.h"
#include "core/router/caller.h"

namespace headrace {

class ChangeLog final {
 public:
  explicit ChangeLog(NodeContext& node) : node_(node) {}

  // Call these two for every call, before it is authorized and when it is answered.
  void begin(Ticket ticket, const Caller& caller, const call::Any& call);
  void end(Ticket ticket, const Result<Answer>& answer, const After& after);

 private:
  struct Change {
    std::string who;
    std::string what;
    bool routine = false;
  };

  void remember(const Bytes& client, const std::string& user);
  std::string who(const Caller& caller) const;

  NodeContext& node_;
  std::map<Ticket, Change> open_;
  std::map<Bytes, std::string> users_;  // The user names that the most recent clients have stated.
  std::deque<Bytes> clients_;           // The keys of `users_`, oldest first.
};

}  // namespace headrace
