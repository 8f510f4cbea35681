// Values and events as JSON: what actions write and the command line prints. Ids are 32 hex digits,
// times RFC 3339; keys keep the order in which they are documented. Pure functions; any thread.
//
// What JSON has no form for becomes an object: bytes {"$bytes": base64}, an extension
// {"$ext": type, "$bytes": base64}. A double that is no number becomes null. A payload that is no
// text stands under "payload_base64" instead of "payload".
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "headrace/event_queue.h"
#include "headrace/value.h"
#include "nodes/json/value_json.h"

namespace headrace::daemon {

using value_json::base64;
using value_json::Json;
using value_json::line;
using value_json::to_json;

Json to_json(const ClientEvent& event);
// Name and value. Bytes that are no text have another name, so that nobody takes one for the other.
std::pair<const char*, Json> payload_member(const Bytes& payload);

}  // namespace headrace::daemon
