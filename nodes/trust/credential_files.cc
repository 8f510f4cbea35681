#include "nodes/trust/credential_files.h"

#include <fcntl.h>

#include <atomic>
#include <cstdlib>
#include <mutex>
#include <utility>

#include "core/base/shell_word.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/trust/authority.h"
#include "headrace/limits/security.h"
#include "nodes/storage/data_directory.h"
#include "nodes/trust/private_file.h"

namespace headrace::runtime {
namespace {

std::atomic<bool> ignores_ambient_security{false};

constexpr const char* kCredentialVariable = "HEADRACE_CREDENTIAL";
constexpr const char* kServiceCredential = "headrace.credential";

std::string_view environment_text(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr ? value : "";
}

// Removes what an environment file or a careless copy leaves around a value.
std::string_view unquoted_value(std::string_view text) {
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  constexpr std::string_view kAround = " \t\r\n\"'`";
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  const auto first = text.find_first_not_of(kAround);
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(kAround) + 1 - first);
}

bool is_credential_text(std::string_view name) {
  return unquoted_value(ascii_of(name)).starts_with(trust::kCredentialPrefix) &&
         name.find_first_of("./") == std::string_view::npos;
}

// Whether a name that leads to no file may be a mangled credential. The secret key takes about 40
// characters of base64. File names of that length rarely have upper-case letters.
bool may_hold_secret(std::string_view name) {
  if (name.find(trust::kCredentialPrefix) != std::string_view::npos) return true;
  std::size_t length = 0;
  bool upper_case = false;
  for (const char c : name) {
    length = c == '/' ? 0 : length + 1;
    upper_case = c != '/' && (upper_case || (c >= 'A' && c <= 'Z'));
    if (length >= (upper_case ? 40U : 100U)) return true;
  }
  return false;
}

// `source` says where the text is from.
Result<FoundCredential> credential_from_text(std::string_view text, const std::string& source) {
  const auto ascii = ascii_of(text);
  if (unquoted_value(ascii).empty())
    return fail(Code::kInvalid, "cannot use " + source + " as a credential: it is empty");
  auto credential = trust::parse_credential(unquoted_value(ascii));
  if (!credential)
    return fail(Code::kInvalid, "cannot use " + source + ": " + credential.error().message);
  return FoundCredential{std::make_shared<const trust::Credential>(std::move(*credential))};
}

// A pipe gives its contents only once, but a program may open a client and then a node with the
// same options. The pipe belongs to the whole process, so the memory of its contents does too.
Result<std::string> read_credential_pipe(PrivateFile& pipe) {
  static std::mutex pipe_mutex;
  static std::pair<dev_t, ino_t> last_pipe;
  static std::string last_text;
  const std::lock_guard lock(pipe_mutex);
  auto text = pipe.read(limits::kCredentialFileBytes);
  if (!text) return text;
  const std::pair identity(pipe.status().st_dev, pipe.status().st_ino);
  if (text->empty() && identity == last_pipe) return last_text;
  last_pipe = identity;
  last_text = *text;
  return text;
}

// Only its own user may have access to the default credential.
Result<FoundCredential> credential_from_file(const std::filesystem::path& path,
                                             bool is_default = false) {
  const auto unreadable = [](const Error& error) {
    return fail(error.code == Code::kStore ? Code::kInvalid : error.code,
                "cannot read the credential: " + error.message);
  };
  auto file = PrivateFile::open(path, O_RDONLY);
  if (!file) return unreadable(file.error());
  const bool is_pipe = S_ISFIFO(file->status().st_mode);
  const auto text =
      is_pipe ? read_credential_pipe(*file) : file->read(limits::kCredentialFileBytes);
  if (!text) return unreadable(text.error());
  auto found = credential_from_text(*text, printable(path.native()));
  if (!found) return found;
  // Another process could not read the credential from the path of a pipe.
  if (!is_pipe) found->path = path;
  auto hidden = is_default ? check_private_folder(path.parent_path()) : file->check_secret();
  if (is_default && hidden) hidden = file->check_private();
  if (hidden) return found;
  return fail(Code::kForbidden, std::string("cannot use the ") + (is_default ? "default " : "") +
                                    "credential: " + hidden.error().message);
}

Result<FoundCredential> named_credential(std::string_view name, const std::string& source) {
  if (is_credential_text(name)) return credential_from_text(name, source);
  if (name.find('\0') != std::string_view::npos)
    return fail(Code::kInvalid, "cannot use " + source + ": the path contains a zero byte");
  auto path = expand_path(name);
  if (!is_visible(path) && !unquoted_value(name).empty()) path = expand_path(unquoted_value(name));
  if (!is_visible(path) && may_hold_secret(name)) {
    return fail(Code::kInvalid, "cannot use " + source +
                                    ": the value is neither the path of a file nor a credential, "
                                    "which begins with " +
                                    std::string(trust::kCredentialPrefix) +
                                    "; the value is not shown, because it may hold a secret");
  }
  auto found = credential_from_file(path);
  if (!found && found.error().code == Code::kNotFound) found.error().message += "; check " + source;
  return found;
}

Result<bool> environment_flag(const char* name) {
  const auto value = environment_text(name);
  const auto word = plain_name(unquoted_value(value));
  if (word == "1" || word == "true" || word == "yes" || word == "on") return true;
  if (word.empty() || word == "0" || word == "false" || word == "no" || word == "off") return false;
  return fail(Code::kInvalid, std::string("invalid $") + name + ": " + shown(value) +
                                  "; use 1, true, yes or on, or else 0, false, no or off");
}

// Empty if there is none.
std::filesystem::path find_unprotected_authority(const std::filesystem::path& credential) {
  for (const auto& folder :
       {default_authority_folder(), config_folder(), credential.parent_path()}) {
    if (folder.empty()) continue;
    for (const char* name : {trust::kAuthorityFile, trust::kOldAuthorityFile}) {
      auto file = PrivateFile::open(folder / name, O_RDONLY | O_NONBLOCK);
      const auto text = file ? file->read(limits::kCredentialFileBytes).value_or("") : "";
      if (unquoted_value(ascii_of(text)).starts_with(trust::kAuthorityPrefix)) return folder / name;
    }
  }
  return {};
}

}  // namespace

std::filesystem::path config_folder() {
  // The XDG specification says that a relative path is to be ignored.
  const std::filesystem::path config = environment_text("XDG_CONFIG_HOME");
  if (config.is_absolute()) return config / "headrace";
  const auto base = home_directory();
  return base.empty() ? base : expand_path(base) / ".config/headrace";
}

std::filesystem::path default_authority_folder() {
  const auto named = unquoted_value(environment_text("HEADRACE_AUTHORITY"));
  return named.empty() ? config_folder() : expand_path(named);
}

Result<bool> allows_plain_authority() { return environment_flag("HEADRACE_ALLOW_PLAIN_AUTHORITY"); }

Result<void> check_authority_is_protected(const std::filesystem::path& credential) {
  const auto file = ignores_ambient_security ? "" : find_unprotected_authority(credential);
  if (file.empty()) return {};
  const auto is_allowed = allows_plain_authority();
  if (!is_allowed) return fail(is_allowed.error());
  if (*is_allowed) return {};
  const auto folder = file.parent_path() == default_authority_folder()
                          ? ""
                          : " --authority " + shell_word(printable(file.parent_path().native()));
  return fail(Code::kForbidden,
              "cannot run jobs or commands, because they could use the cluster's signing key: the "
              "authority in " +
                  printable(file.native()) + " has no passphrase; " +
                  (file.filename() == trust::kAuthorityFile
                       ? "run `headrace authority protect" + folder +
                             "`, or take it off this machine with `headrace authority move`"
                       : "`headrace authority finish" + folder + "` deletes that previous key") +
                  "; if you trust all jobs with the key, set HEADRACE_ALLOW_PLAIN_AUTHORITY=1");
}

void ignore_ambient_security() { ignores_ambient_security = true; }

bool names_credential(std::string_view option) {
  if (ignores_ambient_security) return !option.empty();
  return !option.empty() || !unquoted_value(environment_text(kCredentialVariable)).empty();
}

Result<FoundCredential> find_credential(std::string_view option) {
  if (!option.empty()) return named_credential(option, "the option credential");
  if (ignores_ambient_security) return FoundCredential{};
  if (names_credential(option)) {
    return named_credential(environment_text(kCredentialVariable),
                            std::string("$") + kCredentialVariable);
  }
  if (const auto secrets = service_secrets_folder();
      !secrets.empty() && is_visible(secrets / kServiceCredential)) {
    return credential_from_file(secrets / kServiceCredential);
  }
  const auto folder = config_folder();
  if (folder.empty() || !is_visible(folder / "credential")) return FoundCredential{};
  return credential_from_file(folder / "credential", true);
}

Result<bool> wants_migration(bool option) {
  if (option || ignores_ambient_security) return option;
  return environment_flag("HEADRACE_MIGRATE");
}

}  // namespace headrace::runtime
