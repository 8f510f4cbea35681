// CallerIdentity: who a client is and what it may do, as verified by whoever feeds the Peer.
//
// A node that forwards such a client's call sends the identity along, in a CallOnBehalf message.
// Nodes trust each other, so the receiver does not verify the identity again.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "core/call/action.h"
#include "core/trust/certificate.h"
#include "core/wire/codec.h"
#include "headrace/limits/clients.h"
#include "headrace/limits/messages.h"

namespace headrace {

struct CallerIdentity {
  std::string name{};         // At most limits::kNameBytes.
  std::uint64_t actions = 0;  // One bit for each call::Action that is allowed.
  // If not empty, only calls that are confined to these topics and the topics below them are
  // allowed, and calls that get a job by its ID. At most limits::kIdentityTopics.
  call::Topics topics{};

  static constexpr std::uint64_t bit(call::Action action) {
    return std::uint64_t{1} << static_cast<unsigned>(action);
  }
  bool operator==(const CallerIdentity&) const = default;
};
using IdentityPtr = std::shared_ptr<const CallerIdentity>;

IdentityPtr identity_of(const trust::Certificate& certificate);
// Another user of this machine at a plain node. If the user is not `admitted`, only Hello is
// answered. An admitted user may make every call, but ServeCall::other_user is set, so that the
// daemon never runs commands for the user.
IdentityPtr identity_of_other_user(const std::string& user, bool admitted);

// The most that an identity adds to the size of a call.
inline constexpr std::size_t kIdentityBytes =
    32 + limits::kNameBytes + limits::kIdentityTopics * (3 + limits::kTopicBytes);

struct CallOnBehalf {
  CallerIdentity identity{};
  BytesView call{};  // A whole message.
};
void encode(Bytes& out, const CallOnBehalf& message);
bool decode(wire::Reader& in, CallOnBehalf& message);

}  // namespace headrace
