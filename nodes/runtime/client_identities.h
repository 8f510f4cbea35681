// ClientIdentities: turns what the transport has verified about a client into the identity by which
// the router authorizes the client's calls.
//
// Owned by the Loop and called by its thread. The first frame of each other user blocks to look up
// that user's name.
#pragma once

#include <map>

#include "core/base/log.h"
#include "core/router/caller_identity.h"
#include "transport/security.h"

namespace headrace::runtime {

class ClientIdentities final {
 public:
  explicit ClientIdentities(Log note) : note_(std::move(note)) {}

  // Null for a client of a plain node that belongs to no other user of this machine. Logs each
  // refused user once, also if the frame is a node's.
  const IdentityPtr& of(const transport::Origin& origin);

 private:
  IdentityPtr meet_user(uid_t user, bool admitted) const;

  const Log note_;
  const IdentityPtr none_;
  std::map<const trust::Certificate*, IdentityPtr> certified_;
  std::map<uid_t, IdentityPtr> users_;
};

}  // namespace headrace::runtime
