// CallerIdentity: who a caller is, as verified by the node's loop. authorize() decides what
// the identity may do.
//
// A node that forwards a call of a limited identity, or a call that adds jobs, sends the identity
// along in a CallOnBehalf message. Nodes trust each other, so the receiver does not verify the
// identity again.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/trust/certificate.h"
#include "core/wire/codec.h"
#include "headrace/limits/clients.h"
#include "headrace/limits/messages.h"

namespace headrace {

struct CallerIdentity {
  std::string name{};  // Of the credential, or of the other user.
  trust::Role role = trust::Role::kViewer;
  // If not empty, the caller may use only these topics and the topics below them.
  std::vector<std::string> topics{};
  // The client belongs to another user of this machine. Such an identity has the role node, and
  // stays at the node that verified it.
  bool other_user = false;
  bool admitted = true;             // False for another user whom the node refuses.
  std::optional<trust::Key> key{};  // Of the credential. It stays at the node that verified it.

  bool operator==(const CallerIdentity&) const = default;
};
using IdentityPtr = std::shared_ptr<const CallerIdentity>;

IdentityPtr identity_of(const trust::Certificate& certificate);
// Another user of this machine at a plain node. If the user is not `admitted`, only Hello is
// answered. An admitted user may make every call, but ServeCall::other_user is set, so that the
// daemon never runs commands for the user.
IdentityPtr identity_of_other_user(const std::string& user, bool admitted);

// True for the roles client, viewer and worker.
inline bool is_limited(const IdentityPtr& identity) {
  return identity && identity->role != trust::Role::kNode;
}

inline bool is_worker(const IdentityPtr& identity) {
  return identity && identity->role == trust::Role::kWorker;
}

// The following three names are empty if the identity has no such name.
inline std::string_view credential_of(const IdentityPtr& identity) {
  return identity && !identity->other_user ? identity->name : std::string_view();
}
// The holder under which Shares counts the caller.
inline std::string_view holder_of(const IdentityPtr& identity) {
  return is_limited(identity) ? identity->name : std::string_view();
}
// A tenant is a credential that is limited to topics.
inline std::string_view tenant_of(const IdentityPtr& identity) {
  return is_limited(identity) && !identity->topics.empty() ? identity->name : std::string_view();
}

// The most that an identity adds to the size of a call.
inline constexpr std::size_t kIdentityBytes =
    32 + limits::kNameBytes + limits::kIdentityTopics * (3 + limits::kTopicBytes);

struct CallOnBehalf {
  CallerIdentity identity{};  // Only the name, the role and the topics are sent.
  BytesView call{};           // A whole message.
};
void encode(Bytes& out, const CallOnBehalf& message);
bool decode(wire::Reader& in, CallOnBehalf& message);

}  // namespace headrace
