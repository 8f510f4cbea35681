#include "tools/cli/security/authority_folder.h"

#include <fcntl.h>

#include <iostream>
#include <utility>

#include "core/base/utf8.h"
#include "headrace/limits/security.h"
#include "nodes/threads/clock.h"
#include "nodes/trust/credential_files.h"
#include "nodes/trust/revocation_file.h"
#include "tools/cli/security/new_credential.h"

namespace headrace::cli {
namespace {

Result<runtime::PrivateFile> lock_folder(const std::filesystem::path& folder) {
  auto lock = runtime::PrivateFile::open(folder, O_RDONLY | O_DIRECTORY);
  if (!lock) return lock;
  if (const auto locked = lock->lock(); !locked) return fail(locked.error());
  return lock;
}

Result<std::string> read_private_text(const std::filesystem::path& path, std::size_t most) {
  auto file = runtime::PrivateFile::open(path, O_RDONLY);
  if (!file) return fail(file.error());
  if (const auto hidden = file->check_private(); !hidden) return fail(hidden.error());
  const auto text = file->read(most);
  if (!text) return fail(text.error());
  return runtime::ascii_of(*text);
}

// A second authority would split the cluster in two.
Result<void> check_may_create_authority(const std::filesystem::path& folder) {
  const auto place = printable(folder.native());
  if (runtime::is_visible(folder / "issued")) {
    return fail(Code::kForbidden, "the file " + place +
                                      "/authority is missing; restore it from a backup, or move " +
                                      place + " away to start a new cluster");
  }
  const std::string refusal =
      "this machine has a credential but not its cluster's authority; run this command on the "
      "machine that issued the credential, or start a new cluster after you ";
  if (runtime::is_visible(folder / "credential"))
    return fail(Code::kForbidden, refusal + "move " + place + "/credential away");
  if (const auto named = runtime::find_credential(""); named && named->credential)
    return fail(Code::kForbidden, refusal + "unset HEADRACE_CREDENTIAL");
  return {};
}

}  // namespace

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

AuthorityFolder::AuthorityFolder(std::filesystem::path folder, runtime::PrivateFile lock,
                                 const trust::Key& seed)
    : folder_(std::move(folder)),
      lock_(std::move(lock)),
      authority_(seed),
      revocations_(authority_.public_key()) {}

Result<AuthorityFolder> AuthorityFolder::open() {
  const auto folder = runtime::config_folder();
  if (folder.empty() || !runtime::is_visible(folder / "authority")) {
    return fail(Code::kNotFound,
                "this machine has no authority; run this command on the machine, and as the user, "
                "that issued the credentials");
  }
  auto lock = lock_folder(folder);
  if (!lock) return fail(lock.error());
  return load(folder, std::move(*lock));
}

Result<AuthorityFolder> AuthorityFolder::open_or_create(const std::string& reserved) {
  const auto folder = make_config_folder();
  if (!folder) return fail(folder.error());
  auto lock = lock_folder(*folder);
  if (!lock) return fail(lock.error());
  if (const auto path = *folder / "authority"; !runtime::is_visible(path)) {
    if (const auto may = check_may_create_authority(*folder); !may) return fail(may.error());
    const auto created = runtime::create_private_file(path, authority_text(random_key()));
    if (!created) return fail(created.error());
    std::cerr << "Created the authority of a new cluster in " << printable(path.native())
              << ".\nKeep this file secret, and back up its directory.\n";
  }
  auto opened = load(*folder, std::move(*lock));
  if (opened && !runtime::is_visible(*folder / "credential")) {
    if (const auto own = opened->issue_default_credential(reserved); !own) return fail(own.error());
  }
  return opened;
}

Result<AuthorityFolder> AuthorityFolder::load(const std::filesystem::path& folder,
                                              runtime::PrivateFile lock) {
  const auto path = folder / "authority";
  const auto text = read_private_text(path, limits::kCredentialFileBytes);
  if (!text) return fail(text.error());
  const auto seed = parse_authority(*text);
  if (!seed)
    return fail(Code::kStore, printable(path.native()) + " is damaged; restore it from a backup");
  AuthorityFolder opened(folder, std::move(lock), *seed);
  if (const auto read = opened.read_issued(); !read) return fail(read.error());
  auto revocations = runtime::load_revocations({.authority = opened.public_key()}, {});
  if (!revocations) return fail(revocations.error());
  opened.revocations_ = std::move(*revocations);
  return opened;
}

Result<void> AuthorityFolder::read_issued() {
  const auto path = folder_ / "issued";
  if (!runtime::is_visible(path)) return {};
  auto text = read_private_text(path, limits::kIssuedFileBytes);
  if (!text) return fail(text.error());
  issued_text_ = std::move(*text);
  if (!issued_text_.empty() && !issued_text_.ends_with('\n')) issued_text_ += '\n';
  auto issued = parse_issued(issued_text_, public_key());
  if (!issued) {
    return fail(Code::kStore, "line " + std::to_string(issued.error()) + " of " +
                                  printable(path.native()) +
                                  " is damaged or from another authority; restore the file from "
                                  "a backup, or delete the line, whose credential you then "
                                  "cannot revoke");
  }
  issued_ = std::move(*issued);
  return {};
}

Result<void> AuthorityFolder::issue_default_credential(const std::string& reserved) {
  const auto path = folder_ / "credential";
  if (auto can = runtime::check_can_create(path); !can) return can;
  auto name = machine_name();
  for (int number = 2; name == reserved || !check_name_is_free(name); ++number)
    name = machine_name() + "-" + std::to_string(number);
  const auto credential = issue({.name = name});
  if (!credential) return fail(credential.error());
  if (auto written = write_credential(path, *credential); !written) return written;
  std::cerr << "Created this machine's credential " << shown(name) << " in "
            << printable(path.native()) << ".\n";
  return {};
}

Result<void> AuthorityFolder::check_name_is_free(const std::string& name) const {
  for (const auto& [certificate, time] : issued_) {
    if (certificate.name == name && !revocations_.contains(certificate.key)) {
      return fail(Code::kInUse, "a credential named " + shown(name) +
                                    " exists already; revoke that credential first, or choose "
                                    "another name");
    }
  }
  return {};
}

Result<Bytes> AuthorityFolder::certify(const trust::Certificate& certificate) {
  if (const auto free = check_name_is_free(certificate.name); !free) return fail(free.error());
  for (const auto& earlier : issued_) {
    if (earlier.certificate.key == certificate.key)
      return fail(Code::kInUse, "the key has a certificate already; use a new key");
  }
  auto signed_certificate = authority_.certify(certificate);
  if (!signed_certificate) return signed_certificate;
  const WallTime time = std::chrono::floor<std::chrono::seconds>(runtime::wall_now());
  const auto path = folder_ / "issued";
  auto text = issued_text_ + issued_line(time, *signed_certificate);
  if (text.size() > limits::kIssuedFileBytes) {
    return fail(Code::kFull, printable(path.native()) + " has reached its limit of " +
                                 std::to_string(limits::kIssuedFileBytes) +
                                 " bytes; let machines share a credential");
  }
  if (const auto saved = runtime::replace_private_file(path, text); !saved)
    return fail(saved.error());
  issued_text_ = std::move(text);
  issued_.push_back({certificate, time});
  return signed_certificate;
}

Result<trust::Credential> AuthorityFolder::issue(trust::Certificate certificate) {
  const auto secret = random_key();
  certificate.key = trust::public_key_of(secret);
  auto signed_certificate = certify(certificate);
  if (!signed_certificate) return fail(signed_certificate.error());
  return trust::Credential{secret, std::move(*signed_certificate), std::move(certificate),
                           public_key(), revocations_};
}

Result<void> AuthorityFolder::revoke(const trust::Key& key) {
  if (const auto added = revocations_.add(authority_.revoke(key)); !added)
    return fail(added.error());
  return runtime::save_revocations(revocations_, {});
}

}  // namespace headrace::cli
