// Refuses a frame of another protocol version, which is the only way in which such a peer is served.
//
// A greeting or a ping is answered in a form that every release can read, with both releases and the
// remedy as its text. The sender is logged once, and entered in NodeContext::refused.
#pragma once

#include <functional>
#include <string>

#include "core/context/node_context.h"
#include "core/router/caller_identity.h"
#include "core/wire/frame.h"

namespace headrace {

using FindAddress = std::function<std::string()>;

// `route`, `identity` and `address` are as in Peer::on_frame(). Call this on the Peer's thread.
void refuse_other_version(NodeContext& node, wire::Lane lane, BytesView route,
                          const IdentityPtr& identity, const FindAddress& address,
                          wire::FrameReader& frame);

}  // namespace headrace
