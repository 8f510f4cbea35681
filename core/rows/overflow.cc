#include "headrace/overflow.h"

#include <string>

namespace headrace {

std::string_view to_string(Overflow overflow) {
  switch (overflow) {
    case Overflow::kDropNewest: return "newest";
    case Overflow::kDropOldest: return "oldest";
    case Overflow::kKeepLatest: return "latest";
  }
  return "unknown";
}

Result<Overflow> parse_overflow(std::string_view text) {
  for (const auto overflow :
       {Overflow::kDropNewest, Overflow::kDropOldest, Overflow::kKeepLatest}) {
    if (text == to_string(overflow)) return overflow;
  }
  return fail(Code::kInvalid, "invalid overflow '" + std::string(text) +
                                  "': use newest (drop the newest event), oldest (drop the oldest "
                                  "event) or latest (keep the latest event of each topic)");
}

}  // namespace headrace
