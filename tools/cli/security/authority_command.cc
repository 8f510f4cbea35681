// `headrace authority`: shows, protects and moves the cluster's signing key.
#include <iostream>

#include "core/base/shell_word.h"
#include "core/base/utf8.h"
#include "tools/cli/commands.h"
#include "tools/cli/security/authority_folder.h"
#include "tools/cli/security/authority_options.h"
#include "tools/cli/security/authority_replacement.h"
#include "tools/cli/security/passphrase.h"

namespace headrace::cli {
namespace {

int run_authority_show(const Arguments& arguments) {
  Options options(
      "authority show", "[OPTION...]",
      "Show the authority's folder and its public key, and whether it has a passphrase. "
      "While the authority is being replaced, also show the steps.");
  declare_authority_folder(options);
  options.example("headrace authority show");
  if (const auto code = options.parse(arguments)) return *code;
  const auto folder = authority_folder_of(options);
  const auto file = read_authority_file(folder);
  if (!file) return failure(file.error());
  std::string text = "Folder: " + printable(folder.native()) +
                     "\nPublic key: " + trust::authority_key_text(file->public_key) +
                     "\nPassphrase: " + (file->seed ? "none" : "yes") + '\n';
  if (const auto previous = file->previous())
    text += "Replaces: " + trust::authority_key_text(*previous) + "\n\n" + replacement_steps(*file);
  return print_authority(options, folder, *file, text);
}

Result<AuthorityFile> with_new_passphrase(const Options& options, const AuthorityFile& file) {
  // An authority without a passphrase has only a new one, so either option may give it.
  const auto option =
      file.seed && options.has("passphrase-file") ? "passphrase-file" : "new-passphrase-file";
  const auto seed = file.seed ? Result<trust::Key>(*file.seed) : unlock_seed(options, file);
  if (!seed) return fail(seed.error());
  if (options.has("remove")) return make_authority_file(*seed, {});
  const auto passphrase = read_new_passphrase(options.text_or_empty(option), option);
  if (!passphrase) return fail(passphrase.error());
  return make_authority_file(*seed, *passphrase);
}

int run_authority_protect(const Arguments& arguments) {
  Options options(
      "authority protect", "[OPTION...]",
      "Give the authority a passphrase, or change its passphrase. The commands pair, "
      "keygen and revoke then ask for the passphrase. Nodes and clients never need it.");
  options.add()("new-passphrase-file", text_value("FILE"),
                "Read the new passphrase from this file or pipe, and not from the terminal.")(
      "remove", "Store the authority without a passphrase.");
  declare_authority(options, false);
  options.example("headrace authority protect");
  if (const auto code = options.parse(arguments)) return *code;
  if (options.has("remove") && options.has("new-passphrase-file"))
    return options.wrong("--remove cannot be combined with --new-passphrase-file");
  const auto path = authority_folder_of(options);
  const auto changed = read_authority_file(path).and_then(
      [&](const AuthorityFile& file) { return with_new_passphrase(options, file); });
  if (!changed) return failure(changed.error());
  auto folder = AuthorityFolder::open(path);
  if (!folder) return failure(folder.error());
  if (const auto saved = folder->rewrite(*changed); !saved) return failure(saved.error());
  return print_authority(options, path, folder->file(),
                         changed->seed ? "The authority has no passphrase now.\n"
                                       : "The authority has the new passphrase now. Earlier copies "
                                         "and backups do not, so replace them.\n");
}

int run_authority_move(const Arguments& arguments) {
  Options options("authority move", "DIR [OPTION...]",
                  "Move the authority and its list of credentials into the folder DIR, such as one "
                  "on a removable disk. You can then take that folder to a machine that runs no "
                  "jobs. This machine keeps its own credential.");
  options.positional("dir");
  declare_authority_folder(options);
  options.example("headrace authority move /media/stick/headrace");
  if (const auto code = options.parse(arguments)) return *code;
  if (options.text("dir").empty()) return options.wrong("DIR is empty");
  const auto target = runtime::expand_path(options.text("dir"));
  auto folder = AuthorityFolder::open(authority_folder_of(options));
  if (!folder) return failure(folder.error());
  if (const auto moved = folder->move_to(target); !moved) return failure(moved.error());
  const auto place = printable(target.native());
  return print_authority(options, target, folder->file(),
                         "Moved the authority to " + place +
                             ".\nBack up that folder. Give pair, keygen, keys and revoke this "
                             "option:\n  --authority " +
                             shell_word(place) + '\n');
}

}  // namespace

int run_authority(const Arguments& arguments) {
  return dispatch(
      "authority", "Protect, move or replace the cluster's signing key.",
      {{"show", "show the authority and its public key", run_authority_show},
       {"protect", "set, change or remove its passphrase", run_authority_protect},
       {"move", "move it into another folder", run_authority_move},
       {"replace", "create a new authority, and print the next steps", run_authority_replace},
       {"trust", "make a credential trust the new authority", run_authority_trust},
       {"finish", "delete the previous authority", run_authority_finish}},
      arguments, {"headrace authority protect", "headrace authority replace"});
}

}  // namespace headrace::cli
