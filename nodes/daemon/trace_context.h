// The W3C trace context in the headers of an event or a job: `traceparent`, `tracestate` and
// `baggage`. Headrace passes the context on, and makes no spans. Any thread.
#pragma once

#include <string>

#include "headrace/headers.h"

namespace headrace::daemon {

// The 32 hex digits that identify the trace. Empty without a valid `traceparent`.
std::string trace_id(const Headers& headers);

// `traceparent` and `tracestate`, as far as they are valid. The values are printable ASCII, so they
// are safe in an HTTP header and in an environment variable.
Headers trace_context(const Headers& headers);

// The same, from the variables TRACEPARENT and TRACESTATE of this process.
Headers inherited_trace_context();

// Copies the context and the baggage of `from`, unless `headers` has a `traceparent` of its own.
// Leaves out each header that would exceed the limits, so a trace never makes a call fail.
void continue_trace(const Headers& from, Headers& headers);

}  // namespace headrace::daemon
