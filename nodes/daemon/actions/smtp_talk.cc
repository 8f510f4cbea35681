#include "nodes/daemon/actions/smtp_talk.h"

#include <algorithm>
#include <cctype>
#include <utility>

namespace headrace::daemon {
namespace {

constexpr std::size_t kCode = 3;        // digits
constexpr std::size_t kMostText = 400;  // bytes: enough for what a server explains

}  // namespace

void SmtpTalk::sent(std::string_view command) {
  quitting_ = command.starts_with("QUIT");
  if (quitting_) return;
  last_ = {};
  whole_ = true;
  recipient_ = command.starts_with("RCPT ");
}

void SmtpTalk::received(std::string_view lines) {
  while (!lines.empty()) {
    const auto line = lines.substr(0, lines.find('\n'));
    lines.remove_prefix(std::min(line.size() + 1, lines.size()));
    take(line.ends_with('\r') ? line.substr(0, line.size() - 1) : line);
  }
}

// Each line of a reply but the last has a dash after its code: "550-first line", "550 last line".
void SmtpTalk::take(std::string_view line) {
  const auto code = line.substr(0, kCode);
  const bool digits = code.size() == kCode && std::all_of(code.begin(), code.end(), [](char c) {
                        return std::isdigit(static_cast<unsigned char>(c)) != 0;
                      });
  if (!digits || quitting_) return;  // A line without a code may come from a proxy.
  const auto words = line.substr(std::min(line.size(), kCode + 1));
  if (std::exchange(whole_, line.size() <= kCode || line[kCode] != '-')) {
    last_ = {static_cast<unsigned>(std::stoul(std::string(code))), std::string(code)};
  }
  if (last_.text.size() < kMostText) last_.text.append(" ").append(words.substr(0, kMostText));
  if (whole_ && std::exchange(recipient_, false)) recipients_.push_back(last_);
}

}  // namespace headrace::daemon
