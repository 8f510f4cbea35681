#include "nodes/trust/saved_endpoints.h"

#include <fcntl.h>

#include <sstream>

#include "core/base/utf8.h"
#include "headrace/limits/clients.h"
#include "headrace/limits/security.h"
#include "nodes/trust/credential_files.h"
#include "nodes/trust/private_file.h"
#include "transport/address.h"

namespace headrace::runtime {
namespace {

std::string without_commas_and_comments(std::string text) {
  bool is_comment = false, begins_word = true;
  for (char& letter : text) {
    is_comment = is_comment ? letter != '\n' && letter != '\r' : begins_word && letter == '#';
    if (is_comment || letter == ',') letter = ' ';
    begins_word = static_cast<unsigned char>(letter) <= ' ';
  }
  return text;
}

}  // namespace

std::filesystem::path saved_endpoints_path() {
  const auto folder = config_folder();
  return folder.empty() ? folder : folder / "endpoints";
}

std::filesystem::path paired_endpoints_path() {
  const auto folder = config_folder();
  return folder.empty() ? folder : folder / "paired-endpoints";
}

Result<void> save_endpoints(const std::filesystem::path& path, const trust::Key& key,
                            std::span<const transport::Endpoint> nodes) {
  if (std::error_code ignored; nodes.empty()) {
    std::filesystem::remove(path, ignored);  // A file that stays names another credential.
    return {};
  }
  auto text = trust::to_base64(trust::bytes_of(key)) + '\n';
  for (const auto& node : nodes) text += node.text() + '\n';
  return replace_private_file(path, text);
}

Result<std::string> load_endpoints(const std::filesystem::path& path, const trust::Key& key) {
  const auto unusable = [&](const std::string& why) {
    return fail(Code::kInvalid, "cannot use the saved endpoints in " + printable(path.native()) +
                                    ": " + why + "; correct or delete the file");
  };
  const auto text = PrivateFile::open(path, O_RDONLY | O_NONBLOCK).and_then([](PrivateFile file) {
    return file.read(limits::kCredentialFileBytes);
  });
  if (!text) return unusable(text.error().message);
  std::istringstream words(without_commas_and_comments(ascii_of(*text)));
  std::string word;
  words >> word;
  const auto owner = trust::key_from(trust::from_base64(word).value_or(""));
  if (!owner) return unusable("the first line is not a public key");
  std::string list;
  if (*owner != key) return list;
  for (std::size_t count = 1; words >> word; ++count) {
    if (count > limits::kClientEndpoints)
      return unusable("the limit is " + std::to_string(limits::kClientEndpoints) + " addresses");
    const auto node = transport::parse_address(word);
    if (!node || !transport::check_dialable(*node))
      return unusable("invalid address " + shown(word));
    list += (list.empty() ? "" : ",") + node->text();
  }
  if (list.empty()) return unusable("the file has no address");
  return list;
}

}  // namespace headrace::runtime
