// Turns one durable event into a call, and reads the answer. Nodes and clients both use this.
#pragma once

#include "nodes/control/call_target.h"

namespace headrace::control {

Result<call::Transact> to_call(const DurableEvent& event, const EventId& id);
Result<Stored> to_stored(const Result<Answer>& answer, const EventId& id);
Result<Stored> publish_durable(CallTarget& target, const DurableEvent& event, Millis timeout);

}  // namespace headrace::control
