// A daemon's file: any text is read or refused, and no key past the limit reaches the TOML parser.
#include <cstdint>
#include <string>

#include "core/base/check.h"
#include "nodes/daemon/node_file.h"
#include "nodes/daemon/node_file_limits.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace headrace::daemon;
  std::string text(reinterpret_cast<const char*>(data), size);
  if (!parse_node_file(text, "f")) return 0;
  // A valid file ends outside of any string, so a key after it must be seen as a key.
  text += "\na";
  for (std::size_t part = 0; part < kNodeFileDepth; ++part) text += ".a";
  HEADRACE_CHECK(!check_node_file_limits(text + " = 1", "f"));
  return 0;
}
