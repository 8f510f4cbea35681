#include "core/router/call_actions.h"

namespace headrace {

Error unknown_outcome(const std::vector<JobId>& ids, const std::string& why) {
  std::string list;
  for (std::size_t i = 0; i < ids.size() && i < 3; ++i) list += (i ? ", " : "") + ids[i].hex();
  if (ids.size() > 3) list += " and " + std::to_string(ids.size() - 3) + " more";
  return {Code::kOutcomeUnknown, why + ": job " + list +
                                     " may or may not be stored, and may have started; it is safe "
                                     "to add it again with the same id"};
}

Error unknown_change(const std::string& why) {
  return {Code::kOutcomeUnknown,
          why + ": the change may or may not have been made; it is safe to repeat it"};
}

}  // namespace headrace
