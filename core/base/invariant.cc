#include "core/base/invariant.h"

#include <string>

namespace headrace {

void invariant_failed(const char* sentence, const char* file, int line) {
  throw BrokenInvariant(std::string(sentence) + " (" + file + ":" + std::to_string(line) + ")");
}

}  // namespace headrace
