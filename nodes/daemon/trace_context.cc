#include "nodes/daemon/trace_context.h"

#include <algorithm>
#include <cstdlib>
#include <string_view>

#include "core/call/event_row.h"

namespace headrace::daemon {
namespace {

constexpr const char* kTraceParent = "traceparent";
constexpr const char* kTraceState = "tracestate";

bool is_printable_ascii(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}

bool is_lower_hex(std::string_view text) {
  return text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

bool is_valid_trace_field(std::string_view id) {
  return is_lower_hex(id) && id.find_first_not_of('0') != std::string_view::npos;
}

// The form is VERSION-TRACE-SPAN-FLAGS. A version after 00 may append more fields.
std::string_view trace_id_in(std::string_view text) {
  constexpr std::size_t kLength = 55;
  if (text.size() < kLength || text[2] != '-' || text[35] != '-' || text[52] != '-') return {};
  const auto version = text.substr(0, 2);
  const auto trace = text.substr(3, 32);
  const bool ends_well = text.size() == kLength ||
                         (version != "00" && text[kLength] == '-' && is_printable_ascii(text));
  const bool is_valid = ends_well && is_lower_hex(version) && version != "ff" &&
                        is_valid_trace_field(trace) && is_valid_trace_field(text.substr(36, 16)) &&
                        is_lower_hex(text.substr(53, 2));
  return is_valid ? trace : std::string_view();
}

// Applies the limits of a durable event, which are the strictest.
bool add_if_room(Headers& headers, const std::string& name, const std::string& text) {
  const auto [at, is_new] = headers.emplace(name, text);
  if (!is_new) return true;
  const auto encoded = encode_headers(headers);
  if (encoded && check_room_for_own(headers, *encoded)) return true;
  headers.erase(at);
  return false;
}

}  // namespace

std::string trace_id(const Headers& headers) {
  const auto parent = headers.find(kTraceParent);
  return parent == headers.end() ? std::string() : std::string(trace_id_in(parent->second));
}

Headers trace_context(const Headers& headers) {
  if (trace_id(headers).empty()) return {};
  Headers context{*headers.find(kTraceParent)};
  const auto state = headers.find(kTraceState);
  if (state != headers.end() && !state->second.empty() && is_printable_ascii(state->second))
    context.insert(*state);
  return context;
}

Headers inherited_trace_context() {
  const auto variable = [](const char* name) {
    const char* text = std::getenv(name);
    return std::string(text != nullptr ? text : "");
  };
  return trace_context(
      {{kTraceParent, variable("TRACEPARENT")}, {kTraceState, variable("TRACESTATE")}});
}

void continue_trace(const Headers& from, Headers& headers) {
  if (headers.contains(kTraceParent)) return;
  for (const auto& [name, text] : trace_context(from)) {  // `traceparent` sorts first.
    if (!add_if_room(headers, name, text)) return;
  }
  if (const auto baggage = from.find("baggage"); baggage != from.end())
    add_if_room(headers, baggage->first, baggage->second);
}

}  // namespace headrace::daemon
