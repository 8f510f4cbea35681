#include "tools/cli/security/authority_options.h"

#include <iostream>

#include "core/base/utf8.h"
#include "nodes/trust/credential_files.h"
#include "tools/cli/confirmation.h"
#include "tools/cli/security/authority_folder.h"
#include "tools/cli/security/new_credential.h"
#include "tools/cli/security/passphrase.h"

namespace headrace::cli {
namespace {

Result<AuthorityFile> new_authority_file(const Options& options, const trust::Key& seed) {
  return passphrase_for_new_authority(options).and_then(
      [&](const std::string& passphrase) { return make_authority_file(seed, passphrase); });
}

// A second authority would split the cluster in two.
Result<void> check_may_create_authority(const std::filesystem::path& folder) {
  const auto place = printable(folder.native());
  const std::string if_lost = "; if it is lost, run \"headrace authority replace\"";
  if (runtime::is_visible(folder / "issued")) {
    return fail(Code::kForbidden, "the file " + place +
                                      "/authority is missing; restore it from a backup" + if_lost +
                                      ", or move " + place + " away to start a new cluster");
  }
  const std::string refusal =
      "this machine has a credential but not its cluster's authority; run this command on the "
      "machine with the authority, or name its folder with --authority" +
      if_lost + "; to start a new cluster, first ";
  if (const auto own = runtime::config_folder() / "credential"; runtime::is_visible(own))
    return fail(Code::kForbidden, refusal + "move " + printable(own.native()) + " away");
  if (const auto named = runtime::find_credential(""); named && named->credential)
    return fail(Code::kForbidden, refusal + "unset HEADRACE_CREDENTIAL");
  return {};
}

// Returns the seed, or nothing if the folder has an authority already.
Result<std::optional<trust::Key>> create_authority(const Options& options,
                                                   const std::filesystem::path& folder) {
  const auto path = folder / trust::kAuthorityFile;
  if (runtime::is_visible(path)) return std::nullopt;
  // A mistyped --authority must not leave a folder behind.
  if (!runtime::is_visible(folder)) {
    if (const auto may = check_may_create_authority(folder); !may) return fail(may.error());
  }
  const auto lock = lock_folder(folder);
  if (!lock) return fail(lock.error());
  if (runtime::is_visible(path)) return std::nullopt;
  if (const auto may = check_may_create_authority(folder); !may) return fail(may.error());
  const auto seed = random_key();
  const auto file = new_authority_file(options, seed);
  if (!file) return fail(file.error());
  if (const auto made = runtime::create_private_file(path, authority_text(*file)); !made)
    return fail(made.error());
  std::cerr << "Created the authority of a new cluster in " << printable(path.native())
            << ".\nKeep this file secret, and back up its directory.\n";
  if (file->seed) {
    std::cerr << "The file has no passphrase, so workers of this user refuse to start.\n"
                 "To give it a passphrase, run: headrace authority protect\n";
  }
  return seed;
}

// With --protect, gives a passphrase to an authority that has none.
Result<trust::Key> unlock_or_protect(const Options& options, const std::filesystem::path& folder) {
  const auto file = read_authority_file(folder);
  if (!file) return fail(file.error());
  if (!file->seed || !options.has("protect")) return unlock_seed(options, *file);
  const auto hidden = new_authority_file(options, *file->seed);
  if (!hidden) return fail(hidden.error());
  auto opened = AuthorityFolder::open(folder);
  if (!opened) return fail(opened.error());
  if (const auto saved = opened->rewrite(*hidden); !saved) return fail(saved.error());
  std::cerr << "The authority now has a passphrase.\n";
  return *file->seed;
}

Result<void> issue_default_credential(const std::filesystem::path& authority,
                                      const trust::Authority& signer,
                                      const trust::Certificate& wanted) {
  const auto config = make_config_folder();
  if (!config) return fail(config.error());
  auto folder = AuthorityFolder::open(authority);
  if (!folder) return fail(folder.error());
  const auto path = *config / "credential";
  if (runtime::is_visible(path)) return {};
  if (auto can = runtime::check_can_create(path); !can) return can;
  auto name = machine_name();
  for (int number = 2; name == wanted.name || !folder->check_name_is_free(name); ++number)
    name = machine_name() + "-" + std::to_string(number);
  const auto credential = folder->issue(signer, {.name = name, .cluster = wanted.cluster});
  if (!credential) return fail(credential.error());
  if (auto written = write_credential(path, *credential, false); !written) return written;
  std::cerr << "Created this machine's credential " << shown(name)
            << (wanted.cluster.empty() ? " for all clusters"
                                       : " for the cluster " + shown(wanted.cluster))
            << " in " << printable(path.native()) << ".\n";
  return {};
}

}  // namespace

void declare_authority_folder(Options& options) {
  options.group("Authority")("authority", text_value("DIR"),
                             "The folder of the authority. Default: $HEADRACE_AUTHORITY, or else "
                             "the folder of this machine's credential, ~/.config/headrace.");
}

void declare_authority(Options& options, bool may_create) {
  declare_authority_folder(options);
  auto add = options.group("Authority");
  if (may_create) {
    add("protect",
        "Give the authority a passphrase, unless it has one. At a terminal, a new authority gets "
        "one anyway, unless $HEADRACE_ALLOW_PLAIN_AUTHORITY is 1.");
  }
  add("passphrase-file", text_value("FILE"),
      "Read the authority's passphrase from this file or pipe, and not from the terminal.");
}

std::filesystem::path authority_folder_of(const Options& options) {
  const auto named = options.text_or_empty("authority");
  return named.empty() ? runtime::default_authority_folder() : runtime::expand_path(named);
}

Result<trust::Key> unlock_seed(const Options& options, const AuthorityFile& file) {
  const auto source = options.text_or_empty("passphrase-file");
  if (!file.seed) {
    const auto passphrase = read_passphrase(source);
    if (!passphrase) return fail(passphrase.error());
    // The key derives from the exact bytes that were first given.
    Result<trust::Key> seed;
    for (const std::string& spelling : spellings_of(*passphrase)) {
      seed = decrypt_seed(file, spelling);
      if (seed || seed.error().code != Code::kForbidden) break;
    }
    return seed;
  }
  if (!source.empty())
    print_warning(
        "the authority has no passphrase; to give it one, run \"headrace authority protect\"");
  return *file.seed;
}

Result<trust::Authority> open_signer(const Options& options) {
  const auto seed = unlock_or_protect(options, authority_folder_of(options));
  if (!seed) return fail(seed.error());
  return trust::Authority(*seed);
}

Result<trust::Authority> open_or_create_signer(const Options& options,
                                               const trust::Certificate& wanted) {
  if (const auto config = make_config_folder(); !config) return fail(config.error());
  const auto folder = authority_folder_of(options);
  const auto created = create_authority(options, folder);
  if (!created) return fail(created.error());
  auto signer =
      *created ? Result<trust::Authority>(trust::Authority(**created)) : open_signer(options);
  if (!signer) return signer;
  if (const auto own = issue_default_credential(folder, *signer, wanted); !own)
    return fail(own.error());
  return signer;
}

Result<std::string> passphrase_for_new_authority(const Options& options, bool is_needed) {
  if (!is_needed && !options.has("protect") && !options.has("passphrase-file")) {
    const auto may_be_plain = runtime::allows_plain_authority();
    if (!may_be_plain) return fail(may_be_plain.error());
    if (*may_be_plain || !can_ask()) return "";
    std::cerr << "Choose a passphrase for the cluster's signing key, so that jobs cannot use it.\n";
  }
  return read_new_passphrase(options.text_or_empty("passphrase-file"), "passphrase-file");
}

Result<std::filesystem::path> make_config_folder() {
  auto folder = runtime::config_folder();
  if (folder.empty())
    return fail(Code::kNotFound, "this user has no home directory; set XDG_CONFIG_HOME");
  if (const auto made = runtime::make_private_folder(folder); !made) {
    return fail(made.error().code,
                made.error().message + "; set XDG_CONFIG_HOME to a directory that you can write");
  }
  return folder;
}

}  // namespace headrace::cli
