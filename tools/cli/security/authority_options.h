// The options that name and unlock the authority, for the commands that sign.
#pragma once

#include <filesystem>

#include "core/trust/authority.h"
#include "tools/cli/options.h"
#include "tools/cli/security/authority_text.h"

namespace headrace::cli {

// Declares --authority.
void declare_authority_folder(Options& options);
// Also declares --passphrase-file, and --protect for a command that may create an authority.
void declare_authority(Options& options, bool may_create);

// Empty if no option names a folder and this user has no home.
std::filesystem::path authority_folder_of(const Options& options);

// These functions ask for the passphrase if the authority has one.
Result<trust::Key> unlock_seed(const Options& options, const AuthorityFile& file);
// kNotFound: there is no authority.
Result<trust::Authority> open_signer(const Options& options);
// Creates the authority and this machine's default credential if they are missing, and says so on
// standard error. That credential is bound to the cluster of `wanted`, and does not take its name.
// kForbidden: this machine has a credential but no authority.
Result<trust::Authority> open_or_create_signer(const Options& options,
                                               const trust::Certificate& wanted);

// The passphrase for a new authority. Empty if the command runs without a terminal or may leave the
// authority unprotected, unless `is_needed` is set or the options ask for a passphrase.
Result<std::string> passphrase_for_new_authority(const Options& options, bool is_needed = false);

// Creates the configuration folder if it is missing, and returns its path.
Result<std::filesystem::path> make_config_folder();

}  // namespace headrace::cli
