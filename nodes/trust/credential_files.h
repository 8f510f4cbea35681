// Where a program finds its credential. Any thread. The functions read files and the environment.
#pragma once

#include <filesystem>
#include <memory>
#include <string>
#include <string_view>

#include "core/trust/credential.h"
#include "headrace/error.h"

namespace headrace::runtime {

// $XDG_CONFIG_HOME/headrace, or ~/.config/headrace. Empty if the user has no home.
std::filesystem::path config_folder();

// The folder of the authority unless an option names one: $HEADRACE_AUTHORITY, or config_folder().
std::filesystem::path default_authority_folder();

// Whether $HEADRACE_ALLOW_PLAIN_AUTHORITY is set. kInvalid.
Result<bool> allows_plain_authority();
// For a process that is to run jobs or commands. kForbidden: it can read an authority without a
// passphrase, in default_authority_folder(), in config_folder() or beside `credential`.
Result<void> check_authority_is_protected(const std::filesystem::path& credential);

// Whether `option` or $HEADRACE_CREDENTIAL names a credential.
bool names_credential(std::string_view option);

struct FoundCredential {
  std::shared_ptr<const trust::Credential> credential{};  // Null if there is none.
  std::filesystem::path path{};  // Absolute. Empty if the credential was given as text.
};

// Reads the credential that `option` names, or else the one that $HEADRACE_CREDENTIAL names, or
// else the default one in $CREDENTIALS_DIRECTORY or config_folder(). A name is a path or the
// credential's text. A missing default is no error. kInvalid, kNotFound. kForbidden: other users
// can read or change the file. No error quotes a secret.
Result<FoundCredential> find_credential(std::string_view option);

// Whether `option` or $HEADRACE_MIGRATE asks for migration. kInvalid.
Result<bool> wants_migration(bool option);

// From now on, only options can name a credential or ask for migration, and the process has no
// default credential. This is for a program that acts for others, and runs no job itself.
void ignore_ambient_security();

}  // namespace headrace::runtime
