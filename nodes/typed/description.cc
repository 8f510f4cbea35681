#include "headrace/description.h"

#include <cstdio>
#include <string>

#include "nodes/events/event_access.h"
#include "nodes/runtime/runtime.h"

namespace headrace::packing {
namespace {

// g++ writes "... [with T = NAME]", and Clang writes "... [T = NAME]".
std::string type_in_signature(std::string_view function) {
  constexpr std::string_view kBefore = "T = ";
  const auto begin = function.find(kBefore);
  if (begin == std::string_view::npos) return std::string(function);
  function.remove_prefix(begin + kBefore.size());
  return std::string(function.substr(0, std::min(function.find(';'), function.rfind(']'))));
}

void warn_of_description(Node* node, const std::string& text) {
  if (node != nullptr)
    return runtime::EventAccess::runtime_of(*node).log()(LogCode::warning("typed.data_not_sent"),
                                                         text);
  std::fputs(("headrace: warning: " + text + '\n').c_str(), stderr);
}

}  // namespace

void warn_of_omitted_members(Node* node, std::string_view function) {
  warn_of_description(
      node, "the struct " + type_in_signature(function) +
                " has more members than its headrace_fields() lists, so the receiver gets the "
                "defaults of the other members; list each member with field(), or with not_sent()");
}

void warn_of_repeated_name(Node* node, std::string_view function) {
  warn_of_description(node, "headrace_fields() of the struct " + type_in_signature(function) +
                                " uses a name twice, so only the last member with that name is "
                                "sent; give each field its own name");
}

void warn_of_multimap(Node* node, std::string_view function, std::string_view field) {
  warn_of_description(node, "the field '" + std::string(field) + "' of the struct " +
                                type_in_signature(function) +
                                " holds a multimap, of which only one entry for each key is sent; "
                                "use a map of vectors, or a vector of pairs");
}

}  // namespace headrace::packing
