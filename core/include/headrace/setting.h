// Setting: a cluster setting with its version, from Settings::entry() and Settings::list().
#pragma once

#include <cstdint>
#include <string>

#include "headrace/ids.h"
#include "headrace/value.h"

namespace headrace {

struct Setting {
  std::string name;
  Value value;
  std::uint64_t version = 0;  // Grows with each change. Unique together with `node`.
  NodeId node{};              // The node that made the last change.
};

}  // namespace headrace
