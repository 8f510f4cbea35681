// The severity of a log message. See NodeOptions::note in headrace/node.h.
#pragma once

#include <cstdint>

namespace headrace {

enum class NoteLevel : std::uint8_t {
  kInformation,  // For example, the node has met another node.
  kWarning,      // For example, a duplicate node name, a store failure or a callback that threw.
};

}  // namespace headrace
