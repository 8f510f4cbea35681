// Recognizes a subscription that is written in the syntax of MQTT, ROS or Zenoh.
#pragma once

#include <optional>
#include <string_view>

#include "core/base/log.h"

namespace headrace {

inline constexpr const char* kTopicSyntax =
    "Headrace joins words with dots, and its wildcards are * for one word and > for the rest, "
    "as in sensor.*.door and sensor.>";

// Returns a warning if `pattern` is valid, but seems meant to match other topics than it does.
std::optional<Note> foreign_syntax_warning(std::string_view pattern);

}  // namespace headrace
