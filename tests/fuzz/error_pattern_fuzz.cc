// The console's patterns of errors: a pattern has no digit, does not grow, and stays valid UTF-8.
#include <cstdint>
#include <string>

#include "core/base/check.h"
#include "core/base/utf8.h"
#include "tools/console/error_pattern.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view error(reinterpret_cast<const char*>(data), size);
  const auto pattern = headrace::console::error_pattern(error);
  HEADRACE_CHECK(pattern.size() <= error.size() && pattern.empty() == error.empty());
  HEADRACE_CHECK(pattern.find_first_of("0123456789") == std::string::npos);
  HEADRACE_CHECK(headrace::is_utf8(pattern) == headrace::is_utf8(error));
  return 0;
}
