#include "nodes/daemon/actions/ca_file.h"

#include <unistd.h>

#include <filesystem>

#include "core/base/utf8.h"
#include "nodes/trust/private_file.h"

namespace headrace::daemon {

Result<std::string> take_ca_file(KeyValues& settings, const ActionPlace& place) {
  const auto path = settings.take("ca");
  if (!path) return std::string();
  if (!place.trusted) return place.forbid("name files that the daemon reads");
  if (path->empty()) settings.refuse("must not be empty");
  return runtime::expand_path(*path).string();
}

Result<void> check_ca_file(const std::string& path) {
  std::error_code ignored;
  if (path.empty()) return {};
  if (std::filesystem::is_regular_file(path, ignored) && ::access(path.c_str(), R_OK) == 0)
    return {};
  return fail(Code::kUnreachable, "ca: cannot read " + printable(path) +
                                      "; name a file with certificates in PEM format");
}

}  // namespace headrace::daemon
