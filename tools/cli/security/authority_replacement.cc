#include "tools/cli/security/authority_replacement.h"

#include <iostream>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "nodes/trust/credential_files.h"
#include "tools/cli/security/authority_folder.h"
#include "tools/cli/security/authority_options.h"
#include "tools/cli/security/new_credential.h"
#include "tools/cli/security_options.h"

namespace headrace::cli {
namespace {

// kNotFound: there is no credential.
Result<runtime::FoundCredential> credential_of(const Options& options, const std::string& purpose) {
  auto found = credential_path(options).and_then(runtime::find_credential);
  if (!found || found->credential) return found;
  return fail(Code::kNotFound, "this machine has no credential; " + purpose + " with --credential");
}

// The public key of a lost authority is in every credential that it has issued.
Result<AuthorityFile> replace_lost_authority(const Options& options,
                                             const std::filesystem::path& folder) {
  const auto found =
      credential_of(options, "the authority is missing too, so name any credential of the cluster");
  if (!found) return fail(found.error());
  if (folder.empty()) return fail(make_config_folder().error());
  const auto passphrase = passphrase_for_new_authority(options);
  if (!passphrase) return fail(passphrase.error());
  auto next = make_authority_file(random_key(), *passphrase, found->credential->authority);
  if (!next) return next;
  const auto lock = lock_folder(folder);
  if (!lock) return fail(lock.error());
  const auto made =
      runtime::create_private_file(folder / trust::kAuthorityFile, authority_text(*next));
  return made ? next : fail(made.error());
}

// The old passphrase is not needed, so this also helps if it is forgotten.
Result<AuthorityFile> replace_authority(const Options& options, const std::filesystem::path& path) {
  auto current = read_authority_file(path);
  if (!current && current.error().code == Code::kNotFound)
    return replace_lost_authority(options, path);
  if (!current) return current;
  if (current->previous()) {
    return fail(
        Code::kInUse,
        "the authority is being replaced already; \"headrace authority show\" prints the steps");
  }
  const auto passphrase = passphrase_for_new_authority(options, !current->seed);
  if (!passphrase) return fail(passphrase.error());
  auto next = make_authority_file(random_key(), *passphrase, current->public_key);
  if (!next) return next;
  // The cluster still trusts the old key, so that key gets the passphrase too.
  auto old = current->seed ? make_authority_file(*current->seed, *passphrase) : current;
  if (!old) return old;
  auto folder = AuthorityFolder::open(path);
  if (!folder) return fail(folder.error());
  const auto replaced = folder->replace(*next, *old);
  return replaced ? next : fail(replaced.error());
}

// The second authority that `credential` is to trust.
Result<std::optional<trust::Key>> second_authority_for(const trust::Credential& credential,
                                                       const trust::Key& key, bool only) {
  if (key == credential.authority) return only ? std::nullopt : credential.second_authority;
  const auto name = shown(credential.certificate.name);
  if (only) {
    return fail(Code::kForbidden, "the credential " + name +
                                      " is from another authority, so nobody would trust it; first "
                                      "replace it, with \"headrace pair\" or \"headrace keygen\"");
  }
  if (!credential.second_authority || credential.second_authority == key) return key;
  return fail(Code::kInUse, "the credential " + name +
                                " trusts two authorities already; to end the trust in the second "
                                "one, run: headrace authority trust " +
                                trust::authority_key_text(credential.authority) + " --only");
}

void print_trust(const Options& options, const trust::Credential& credential,
                 const std::filesystem::path& path, bool changed) {
  std::vector keys{trust::authority_key_text(credential.authority)};
  if (credential.second_authority)
    keys.push_back(trust::authority_key_text(*credential.second_authority));
  if (options.json()) {
    std::cout << line({{"name", credential.certificate.name},
                       {"path", printable(path.native())},
                       {"authorities", keys},
                       {"changed", changed}})
              << '\n';
    return;
  }
  std::cout << "The credential " << shown(credential.certificate.name) << " in "
            << printable(path.native()) << (changed ? " now" : " already")
            << (keys.size() > 1 ? " trusts both authorities" : " trusts only that authority")
            << ".\nPrograms read the credential at their start, so restart those that use it.\n";
}

}  // namespace

std::string replacement_steps(const AuthorityFile& file) {
  const auto command =
      "     headrace authority trust \\\n       " + trust::authority_key_text(file.public_key);
  return "Finish each step for every credential, and restart its programs one at a time,\n"
         "before the next step.\n"
         "1. Make each credential trust the new authority too:\n" +
         command +
         "\n2. Replace each credential, with one of:\n"
         "     headrace pair, and there: headrace pair HOST CODE --replace\n"
         "     headrace keygen NAME --output FILE --replace\n"
         "   For this machine's own credential, FILE is ~/.config/headrace/credential.\n"
         "3. End each credential's trust in the previous authority:\n" +
         command + " --only\n4. On this machine:\n     headrace authority finish\n";
}

int print_authority(const Options& options, const std::filesystem::path& folder,
                    const AuthorityFile& file, const std::string& text) {
  const auto previous = file.previous();
  const Json facts{
      {"folder", printable(folder.native())},
      {"key", trust::authority_key_text(file.public_key)},
      {"protected", !file.seed},
      {"previous", previous ? Json(trust::authority_key_text(*previous)) : Json(nullptr)}};
  std::cout << (options.json() ? line(facts) + '\n' : text);
  return kDone;
}

int run_authority_replace(const Arguments& arguments) {
  Options options(
      "authority replace", "[OPTION...]",
      "Create a new authority in place of one that is old, stolen or lost, and print "
      "the steps that move the cluster to it without an outage. No running program "
      "changes yet. From now on, new credentials and revocations come from the new "
      "authority. The command asks for a passphrase at a terminal, and wherever the old authority "
      "had one.\n\n"
      "Without the old authority, run the command on any machine that has a credential.");
  options.add()(
      "credential", text_value("FILE"),
      "Learn the public key of a lost authority from this credential, not from this machine's.");
  declare_authority(options, true);
  options.example("headrace authority replace");
  if (const auto code = options.parse(arguments)) return *code;
  const auto folder = authority_folder_of(options);
  const auto next = replace_authority(options, folder);
  if (!next) return failure(next.error());
  return print_authority(options, folder, *next,
                         "Created a new authority in " + printable(folder.native()) +
                             ". Back up that folder.\n\n" + replacement_steps(*next));
}

int run_authority_trust(const Arguments& arguments) {
  Options options(
      "authority trust", "KEY [OPTION...]",
      "Make this machine's credential trust the authority with the public key KEY, "
      "beside the one that has issued the credential. \"headrace authority show\" prints "
      "the key. The command changes the credential's file, and contacts no node.");
  options.positional("key");
  options.add()("only", "Trust no other authority. The credential must be from this authority.")(
      "credential", text_value("FILE"),
      "Change this credential, not the one from \"headrace pair\".");
  options.example("headrace authority trust KEY --credential workers.cred");
  if (const auto code = options.parse(arguments)) return *code;
  // The argument is not repeated, because it might be a secret key that was pasted by mistake.
  const auto key =
      trust::parse_authority_key(trim_ends(runtime::ascii_of(options.text("key")), " \n\"'"));
  if (!key)
    return options.wrong(
        "KEY is not a complete public key; copy it from \"headrace authority show\"");
  const auto found = credential_of(options, "name one");
  if (!found) return failure(found.error());
  if (found->path.empty()) {
    return failure(
        {Code::kInvalid,
         "the credential is not in a file; save it in one, and name that file with --credential"});
  }
  auto credential = *found->credential;
  const auto second = second_authority_for(credential, *key, options.has("only"));
  if (!second) return failure(second.error());
  const bool changed = *second != credential.second_authority;
  credential.set_second_authority(*second);
  if (changed) {
    if (const auto saved = write_credential(found->path, credential, true); !saved)
      return failure(saved.error());
  }
  print_trust(options, credential, found->path, changed);
  return kDone;
}

int run_authority_finish(const Arguments& arguments) {
  Options options("authority finish", "[OPTION...]",
                  "Delete the previous authority and its list of credentials. New credentials then "
                  "trust only the current authority. Run this command after \"headrace status\" no "
                  "longer reports two authorities.");
  declare_authority_folder(options);
  options.add()("force",
                "Finish even if this machine's credential is from the previous authority.");
  options.example("headrace authority finish");
  if (const auto code = options.parse(arguments)) return *code;
  const auto path = authority_folder_of(options);
  auto folder = AuthorityFolder::open(path);
  if (!folder) return failure(folder.error());
  if (!folder->file().previous())
    return print_authority(options, path, folder->file(), "The authority is not being replaced.\n");
  const auto own = runtime::find_credential("");
  if (!options.has("force") && own && own->credential &&
      own->credential->authority == folder->file().previous()) {
    return failure(
        {Code::kInUse,
         "this machine's credential is still from the previous authority, so step 2 is unfinished; "
         "\"headrace authority show\" prints the steps, and --force finishes anyway"});
  }
  if (const auto done = folder->forget_previous(); !done) return failure(done.error());
  return print_authority(
      options, path, folder->file(),
      "Deleted the previous authority here. A running program trusts it until\nstep 3 is done, "
      "which \"headrace status\" checks for the nodes.\n");
}

}  // namespace headrace::cli
