#include "nodes/daemon/actions/action.h"

namespace headrace::daemon {

std::string ActionPlace::how_to_allow() const {
  if (!other_user) return "start the daemon with --allow-exec, or use its --config file";
  return "this client belongs to another user than the daemon, and --allow-exec never applies to "
         "other users; run the client as the daemon's user, or use the daemon's --config file";
}

tl::unexpected<Error> ActionPlace::forbid(const std::string& what) const {
  return fail(Code::kForbidden,
              "this daemon does not allow clients to " + what + "; " + how_to_allow());
}

}  // namespace headrace::daemon
