// PlaceholderCheck: fails an action before it sends a placeholder for which the event has no value.
// A plain value. Any thread.
#pragma once

#include <string_view>

#include "headrace/error.h"
#include "headrace/event_queue.h"
#include "nodes/daemon/key_values.h"

namespace headrace::daemon {

class PlaceholderCheck final {
 public:
  // Takes the setting allow-unfilled, which turns the check off.
  static PlaceholderCheck take(KeyValues& settings);

  // `text` is the value of `setting`, into which the event's values are filled. kInvalid.
  Result<void> check(std::string_view setting, std::string_view text,
                     const ClientEvent& event) const;

 private:
  bool allows_unfilled_ = false;
};

}  // namespace headrace::daemon
