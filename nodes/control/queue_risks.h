// Finds the changes of a queue that would needlessly break the order of its jobs. The functions ask
// all owners, and block the caller's thread, which must not be the node's loop.
#pragma once

#include <optional>
#include <string>

#include "nodes/control/fan_out.h"

namespace headrace::control {

// Fails with needs_force() if waiting jobs would lose their order or their suspension in the queues
// that then get them.
Result<void> check_queue_removal(const Line& ask, const std::string& name);

// Fails with Reason::kNeedsForce if the home answers, and the target of an unfinished move too, so that
// a move without force would work. Any other obstacle is left to the move.
Result<void> check_force_is_needed(const Line& ask, const std::string& name, const std::string& to);

// Queues::move() without that check. nodes/travel.cc has the definition.
Result<void> move_queue(const std::weak_ptr<CallTarget>& target, const std::string& name,
                        const std::string& to, bool force, std::optional<Millis> timeout);

}  // namespace headrace::control
