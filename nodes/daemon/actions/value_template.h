// Fills an event's values into a text such as "Water in {room}". Pure functions; any thread.
//
// A placeholder is a name in braces. All other braces stay as they are, so JSON needs no escapes.
//   {room} {order.id}     a parameter, or a member of a parameter that is a map
//   {$header.NAME}        a header
//   {$topic} {$id} {$time} {$node} {$payload}
//   {$params} {$event}    all parameters, and the whole event, as JSON
// A placeholder for which the event has no value stays as written. A value is never searched for
// further placeholders.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/error.h"
#include "headrace/event_queue.h"

namespace headrace::daemon {

// How a value is written, so that it cannot change the structure of the text around it.
enum class Escaping : std::uint8_t {
  kNone,
  kLine,  // For headers. Control characters become spaces, and a long value is cut.
  kForm,  // Percent-encoding.
  kUrl,   // Percent-encoding. The values "." and ".." are refused in the path.
  kXml,
  // Inside a string, the value is escaped. Outside, it is a JSON value, or null if it is missing.
  kJson,
};

// kInvalid: the result would exceed limits::kFilledTextBytes, or kUrl refuses a value.
Result<std::string> fill_in(std::string_view text, const ClientEvent& event, Escaping escaping);

// Fills in the path and the query. An event can never choose the scheme, the user or the host.
Result<std::string> fill_in_url(std::string_view url, const ClientEvent& event);

// The names of the placeholders in `text`. They point into `text`.
std::vector<std::string_view> placeholders_in(std::string_view text);
// The names that have a value for this event, apart from headers and the members of maps.
std::vector<std::string> placeholders_of(const ClientEvent& event);
bool has_value(const ClientEvent& event, std::string_view placeholder);

// Whether fill_in() with kJson gives valid JSON for every event.
bool is_json_template(std::string_view text);

}  // namespace headrace::daemon
