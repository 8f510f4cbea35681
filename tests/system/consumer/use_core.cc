// Uses only the library core.
#include <headrace/error.h>
#include <headrace/time.h>
#include <headrace/topic.h>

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
