// Reads what a caller may want to know from the shared record of a store that has retired.
#pragma once

#include <cstdint>
#include <string>

#include "core/settings/shared_settings.h"
#include "headrace/setting.h"

namespace headrace {

inline constexpr const char* kLostResults = "lost_results";

inline std::string retirement_record_of(const NodeId& store) {
  return std::string(kStoreNames) + store.hex();
}

// The number of finished jobs that did not move to the successor.
inline std::uint64_t lost_results_in(const Value& record) {
  const auto* fields = record.get_if<ParamSet>();
  return fields != nullptr ? fields->get<std::uint64_t>(kLostResults).value_or(0) : 0;
}

}  // namespace headrace
