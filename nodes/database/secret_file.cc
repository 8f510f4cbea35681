#include "nodes/database/secret_file.h"

#include <fcntl.h>
#include <iconv.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "core/base/utf8.h"
#include "headrace/limits/daemon.h"
#include "nodes/trust/private_file.h"

namespace headrace::database {
namespace {

// Returns `bytes` unchanged unless they are valid UTF-16 with a byte order mark.
std::string utf16_to_utf8(std::string bytes) {
  if (!bytes.starts_with("\xFF\xFE") && !bytes.starts_with("\xFE\xFF")) return bytes;
  iconv_t converter = ::iconv_open("UTF-8", "UTF-16");
  if (reinterpret_cast<std::intptr_t>(converter) == -1) return bytes;
  std::string text(2 * bytes.size(), '\0');
  char* from = bytes.data();
  char* to = text.data();
  std::size_t unread = bytes.size();
  std::size_t room = text.size();
  ::iconv(converter, &from, &unread, &to, &room);
  ::iconv_close(converter);
  return unread == 0 ? text.substr(0, text.size() - room) : bytes;
}

bool is_blank_line(std::string_view line) {
  while (!line.empty()) {
    if (!is_blank_or_control(take_code_point(line))) return false;
  }
  return true;
}

Result<std::string> only_line_of(std::string text) {
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  if (text.starts_with(kByteOrderMark)) text.erase(0, kByteOrderMark.size());
  if (!is_utf8(text) || text.find('\0') != std::string::npos) {
    return fail(Code::kInvalid, "its encoding is unknown; save it as UTF-8");
  }
  std::vector<std::string> lines;
  for (std::size_t begin = 0; begin < text.size();) {
    const auto end = std::min(text.find_first_of("\r\n", begin), text.size());
    if (end > begin) lines.push_back(text.substr(begin, end - begin));
    begin = end + 1;
  }
  // A single line is the secret, even if it has only spaces.
  if (lines.size() > 1) std::erase_if(lines, is_blank_line);
  if (lines.empty()) return fail(Code::kInvalid, "it is empty");
  if (lines.size() > 1) {
    return fail(Code::kInvalid, "it has several lines; write only the secret into it");
  }
  return lines.front();
}

}  // namespace

Result<std::string> secret_in(std::string contents) {
  return only_line_of(utf16_to_utf8(std::move(contents)));
}

Result<std::string> read_secret_file(const std::string& path) {
  if (path.empty() || path.find("://") != std::string::npos ||
      path.find('\0') != std::string::npos) {
    return fail(Code::kInvalid, "give the path of the file that holds the secret");
  }
  const auto name = runtime::expand_path(path);
  auto file = runtime::PrivateFile::open(name, O_RDONLY | O_NONBLOCK);
  if (!file) return fail(Code::kInvalid, file.error().message);
  const auto refusal = "cannot read " + printable(name.native()) + ": ";
  // A pipe is refused, because the secret is read again whenever it is needed.
  if (!S_ISREG(file->status().st_mode)) {
    return fail(Code::kInvalid, refusal + "it is not a regular file");
  }
  if (const auto hidden = file->check_hidden(); !hidden)
    return fail(Code::kInvalid, hidden.error().message);
  const auto bytes = file->read(limits::kSecretFileBytes);
  if (!bytes) return fail(Code::kInvalid, bytes.error().message);
  auto secret = secret_in(*bytes);
  if (!secret) secret.error().message.insert(0, refusal);
  return secret;
}

}  // namespace headrace::database
