// The answer of a store that has retired to every change.
#pragma once

#include <string>

#include "core/base/reason.h"

namespace headrace::call {

inline Error retired_error(const std::string& node) {
  return {Code::kForbidden,
          "node " + node +
              " has retired and handed its jobs over to other nodes: start with an empty data "
              "directory",
          Reason::kRetired};
}

}  // namespace headrace::call
