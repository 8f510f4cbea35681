// JSON at the program's edge, both ways. How values and events look is said in event_json.h.
#pragma once

#include <nlohmann/json.hpp>
#include <string_view>

#include "headrace/client.h"
#include "headrace/error.h"
#include "headrace/job.h"
#include "headrace/value.h"
#include "nodes/daemon/event_json.h"
#include "nodes/json/json_parse.h"

namespace headrace::cli {

using daemon::base64;
using daemon::Json;
using daemon::line;
using daemon::to_json;
using headrace::parse_json;

Json to_json(const JobInfo& info);
Json to_json(const Member& member);
Json to_json(const Reply& reply);
Json to_json(const RegistrationInfo& registration);

// The form of an error under --json, and in the console.
Json error_json(const Error& error);

}  // namespace headrace::cli
