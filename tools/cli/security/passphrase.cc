#include "tools/cli/security/passphrase.h"

#include <fcntl.h>
#include <termios.h>
#include <uninorm.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdlib>
#include <memory>

#include "core/base/utf8.h"
#include "headrace/limits/daemon.h"
#include "headrace/limits/security.h"
#include "nodes/database/secret_file.h"
#include "nodes/trust/private_file.h"
#include "tools/cli/command.h"
#include "transport/system/tcp.h"

namespace headrace::cli {
namespace {

volatile std::sig_atomic_t prompt_signal = 0;

// Turns the terminal's echo off. A signal that would end the program first restores the echo.
class HiddenInput final {
 public:
  HiddenInput(int terminal, const termios& usual) : terminal_(terminal), usual_(usual) {
    struct sigaction action {};
    action.sa_handler = [](int number) { prompt_signal = number; };
    for (std::size_t i = 0; i < kSignals.size(); ++i)
      ::sigaction(kSignals[i], &action, &earlier_[i]);
    termios hidden = usual;
    hidden.c_lflag = (hidden.c_lflag & ~tcflag_t{ECHO}) | ECHONL;
    ::tcsetattr(terminal_, TCSANOW, &hidden);
  }
  ~HiddenInput() {
    ::tcsetattr(terminal_, TCSANOW, &usual_);
    for (std::size_t i = 0; i < kSignals.size(); ++i)
      ::sigaction(kSignals[i], &earlier_[i], nullptr);
    if (prompt_signal != 0) std::raise(prompt_signal);
  }
  HiddenInput(const HiddenInput&) = delete;
  HiddenInput& operator=(const HiddenInput&) = delete;

 private:
  static constexpr std::array kSignals{SIGINT, SIGQUIT, SIGTERM};

  int terminal_;
  termios usual_;
  std::array<struct sigaction, kSignals.size()> earlier_{};
};

Result<std::string> ask_passphrase(std::string_view prompt, const std::string& option) {
  const transport::Descriptor terminal(::open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY));
  termios usual{};
  if (!terminal || ::tcgetattr(terminal.get(), &usual) != 0) {
    return fail(Code::kInvalid,
                "the authority needs a passphrase, and there is no terminal to ask on; pass --" +
                    option + " FILE");
  }
  const HiddenInput hidden(terminal.get(), usual);
  bool open = ::write(terminal.get(), prompt.data(), prompt.size()) >= 0;
  std::string typed;
  for (char c = 0; open && prompt_signal == 0; typed += c) {
    open = ::read(terminal.get(), &c, 1) == 1;
    if (!open || (c != '\n' && c != '\r')) continue;
    if (is_utf8(typed)) return typed;
    return fail(Code::kInvalid, "the passphrase is not UTF-8; change the terminal's encoding");
  }
  return fail(Code::kInvalid, "no passphrase was entered");
}

Result<std::string> passphrase_in_file(const std::string& file) {
  const auto path = runtime::expand_path(file);
  if (std::error_code unknown; std::filesystem::is_fifo(path, unknown)) {
    auto pipe = runtime::PrivateFile::open(path, O_RDONLY);
    if (!pipe) return fail(pipe.error());
    return pipe->read(limits::kSecretFileBytes).and_then(database::secret_in);
  }
  return database::read_secret_file(file);
}

std::string in_normal_form(uninorm_t form, const std::string& text) {
  std::size_t size = 0;
  const std::unique_ptr<std::uint8_t, void (*)(void*)> normal(
      u8_normalize(form, reinterpret_cast<const std::uint8_t*>(text.data()), text.size(), nullptr,
                   &size),
      std::free);
  return normal ? std::string(normal.get(), normal.get() + size) : text;
}

}  // namespace

std::vector<std::string> spellings_of(const std::string& passphrase) {
  std::string bare = passphrase.substr(0, passphrase.find_last_not_of(" \t") + 1);
  bare.erase(0, bare.find_first_not_of(" \t"));
  std::vector<std::string> all;
  for (const std::string& text : {passphrase, bare, bare + ' '}) {
    for (const std::string& one :
         {text, in_normal_form(UNINORM_NFC, text), in_normal_form(UNINORM_NFD, text)}) {
      if (std::ranges::count(all, one) == 0) all.push_back(one);
    }
  }
  return all;
}

Result<std::string> read_passphrase(const std::string& file) {
  if (file.empty()) return ask_passphrase("Passphrase of the authority: ", "passphrase-file");
  auto passphrase = passphrase_in_file(file);
  if (passphrase) return passphrase;
  return fail(Code::kInvalid, "cannot use the passphrase's file: " + passphrase.error().message);
}

Result<std::string> read_new_passphrase(const std::string& file, const std::string& option) {
  auto passphrase = file.empty() ? ask_passphrase("New passphrase of the authority: ", option)
                                 : read_passphrase(file);
  if (!passphrase) return passphrase;
  const auto begins_character = [](char c) { return (c & 0xC0) != 0x80; };
  if (static_cast<std::size_t>(std::ranges::count_if(*passphrase, begins_character)) <
      limits::kPassphraseLeastCharacters) {
    return fail(Code::kInvalid, "the passphrase needs at least " +
                                    std::to_string(limits::kPassphraseLeastCharacters) +
                                    " characters");
  }
  if (!file.empty()) return passphrase;
  auto again = ask_passphrase("The same passphrase again: ", option);
  if (!again || again == passphrase) return again;
  return fail(Code::kInvalid, "the two passphrases differ; repeat this command");
}

}  // namespace headrace::cli
