#include "nodes/events/warnings.h"

#include <string>

namespace headrace::runtime {

Note overflow_warning(std::string_view topic, std::uint64_t dropped) {
  return {LogCode::warning("event.buffer_overflow"),
          "the registration at " + std::string(topic) + " has lost " + std::to_string(dropped) +
              (dropped == 1 ? " event" : " events") +
              " so far, because events arrive faster than the program handles them; further drops "
              "are only counted; to lose none, use durable events, and to drop without this "
              "warning, set the option `queue` or `overflow`"};
}

}  // namespace headrace::runtime
