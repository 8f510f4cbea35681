// Lists of exit codes and progress lines: whatever is accepted can be written and read again.
#include <string>

#include "core/base/check.h"
#include "nodes/daemon/command_syntax.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace headrace::daemon;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  if (const auto codes = parse_exit_codes(input)) {
    HEADRACE_CHECK(codes->any() && !codes->test(0));
    std::string list;
    for (std::size_t code = 0; code < codes->size(); ++code) {
      if (codes->test(code)) list += (list.empty() ? "" : ",") + std::to_string(code);
    }
    HEADRACE_CHECK(parse_exit_codes(list).value_or(ExitCodes{}) == *codes);
  }
  if (const auto progress = parse_progress_line(input)) {
    const auto again = parse_progress_line("headrace-progress: " + std::to_string(progress->done) +
                                           "/" + std::to_string(progress->total));
    HEADRACE_CHECK(again && again->done == progress->done && again->total == progress->total);
  }
  return 0;
}
