// PlaceholderCheck: logs a placeholder of an action that is probably a mistake.
//
// Braces without a value can be intended, as in a GraphQL query. So the check reports only a name
// that is close to one that has a value. It looks at an action's first event, and then costs nothing.
// One thread.
#pragma once

#include <string_view>
#include <utility>

#include "core/base/log.h"
#include "headrace/event_queue.h"

namespace headrace::daemon {

class PlaceholderCheck final {
 public:
  explicit PlaceholderCheck(Log log) : log_(std::move(log)) {}

  // True at the first call only.
  bool is_due() { return std::exchange(is_due_, false); }
  // `text` is the value of `setting`, into which the event's values are filled.
  void look_at(std::string_view setting, std::string_view text, const ClientEvent& event) const;
  // `url` is sent as written, because the action lacks url-template.
  void look_at_literal_url(std::string_view url, const ClientEvent& event) const;

 private:
  Log log_;
  bool is_due_ = true;
};

}  // namespace headrace::daemon
