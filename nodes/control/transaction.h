// One durable event as a call, and its answer: for nodes and clients alike.
#pragma once

#include "nodes/control/call_target.h"

namespace headrace::control {

Result<call::Transact> to_call(const DurableEvent& event, const EventId& id);
Result<Stored> to_stored(const Result<Answer>& answer, const EventId& id);
Result<Stored> publish_durable(CallTarget& target, const DurableEvent& event, Millis timeout);

}  // namespace headrace::control
