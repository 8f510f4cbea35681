// How a Transport or a ClientChannel protects its connections, and what it knows about a sender.
#pragma once

#include <sys/types.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/trust/credential.h"
#include "core/trust/mode.h"

namespace headrace::transport {

struct Security {
  // A client listens nowhere, so its mode only says whether the client accepts a plain node.
  trust::Mode mode = trust::Mode::kPlain;
  std::shared_ptr<const trust::Credential> credential{};  // Null exactly in the mode kPlain.
  trust::RevokedKeys revoked{};
  // The only users of this machine whom a plain listener admits. Empty: all users.
  std::vector<uid_t> admitted_users{};
  // A peer whose credential is bound to another cluster is refused. Empty: any cluster.
  std::string cluster{};
  // In the mode kSecure, a client still accepts a plain node of this machine if is_trusted_user()
  // holds for the node's user.
  bool trusts_local_users = false;
  // For a node without a credential: the end of the warning that another node is secure.
  std::string how_to_join{};
};

// What has been verified about the connection over which a frame came.
struct Origin {
  // At a secure listener. The certificate lives as long as the Transport.
  const trust::Certificate* certificate = nullptr;
  // At a plain listener: the sender runs on this machine, as neither this process's user nor root.
  std::optional<uid_t> other_user{};
  // False if Security::admitted_users excludes that user. Only a client's frames then arrive, so
  // that the node can tell the client why it is refused.
  bool admitted = true;
};

}  // namespace headrace::transport
