// Includes through both spellings that an installed tree allows, and links.
#include <headrace/core/base/time.h>
#include <headrace/core/topic/topic.h>
#include <headrace/topic.h>

#include "core/base/error.h"  // of release 0.1
#include "core/topic/topic_pattern.h"

int main() {
  auto time = headrace::parse_rfc3339("2026-11-30T12:00:00Z");
  auto refused = headrace::parse_rfc3339("noon");
  bool right = time && headrace::format_rfc3339(*time) == "2026-11-30T12:00:00.000000Z" &&
               !refused && refused.error().code == headrace::Code::kInvalid;
  const auto pattern = headrace::TopicPattern::parse("sensor.*").value();
  right = right && pattern.matches(headrace::Topic::parse("sensor.hall").value()) &&
          !pattern.matches(headrace::Topic::parse("sensor.hall.door").value());
  return right ? 0 : 1;
}
