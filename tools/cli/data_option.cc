#include "tools/cli/data_option.h"

#include <cstdlib>

namespace headrace::cli {

Result<std::filesystem::path> data_of(const Options& options) {
  if (options.has("data")) {
    if (options.text("data").empty())
      return fail(Code::kInvalid, "option --data: must not be empty");
    return options.text("data");
  }
  const auto variable = [](const char* name) -> std::filesystem::path {
    const char* value = std::getenv(name);
    return value != nullptr ? value : "";
  };
  // A relative one is to be ignored, says the specification of these directories.
  if (const auto state = variable("XDG_STATE_HOME"); state.is_absolute()) return state / "headrace";
  if (const auto home = variable("HOME"); !home.empty()) return home / ".local/state/headrace";
  return fail(Code::kInvalid,
              "no default data directory: neither XDG_STATE_HOME nor HOME is set; pass --data DIR");
}

}  // namespace headrace::cli
