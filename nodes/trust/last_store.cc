#include "nodes/trust/last_store.h"

#include <fcntl.h>

#include <climits>
#include <string>

#include "nodes/trust/credential_files.h"
#include "nodes/trust/private_file.h"

namespace headrace::runtime {
namespace {

std::filesystem::path file_of_store(std::uint16_t port) {
  const auto folder = config_folder();
  return folder.empty() ? folder : folder / ("store-" + std::to_string(port));
}

}  // namespace

std::filesystem::path last_secure_store(std::uint16_t port) {
  auto file = PrivateFile::open(file_of_store(port), O_RDONLY | O_NONBLOCK);
  std::filesystem::path data = file ? file->read(PATH_MAX).value_or("") : "";
  return data.is_absolute() && is_visible(data / "db") ? data : "";
}

void set_last_secure_store(std::uint16_t port, const std::filesystem::path& data) {
  const auto path = file_of_store(port);
  if (std::error_code ignored; data.empty()) {
    std::filesystem::remove(path, ignored);
  } else if (!path.empty() && last_secure_store(port) != data) {
    static_cast<void>(replace_private_file(path, data.native()));
  }
}

}  // namespace headrace::runtime
