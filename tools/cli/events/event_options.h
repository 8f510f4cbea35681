// The options that make an event, for the commands that publish one.
#pragma once

#include "headrace/bytes.h"
#include "headrace/headers.h"
#include "headrace/params.h"
#include "tools/cli/options.h"

namespace headrace::cli {

struct EventArguments {
  ParamSet params;
  Headers headers;
};

// Declares TOPIC, the words after it, and the options for parameters, headers and the payload.
void declare_event(Options& options);
// All but the payload. kInvalid names what is wrong, the topic included.
Result<EventArguments> read_event(const Options& options);
Result<Bytes> event_payload(const Options& options);

}  // namespace headrace::cli
