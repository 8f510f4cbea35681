#include "tools/cli/security/authority_folder.h"

#include <fcntl.h>

#include <array>
#include <utility>

#include "core/base/utf8.h"
#include "headrace/limits/security.h"
#include "nodes/threads/clock.h"
#include "nodes/trust/revocation_file.h"
#include "tools/cli/security/new_credential.h"

namespace headrace::cli {
namespace {

constexpr const char* kIssuedFile = "issued";

Result<std::string> read_private_text(const std::filesystem::path& path, std::size_t most) {
  auto file = runtime::PrivateFile::open(path, O_RDONLY);
  if (!file) return fail(file.error());
  if (const auto hidden = file->check_private(); !hidden) return fail(hidden.error());
  const auto text = file->read(most);
  if (!text) return fail(text.error());
  return runtime::ascii_of(*text);
}

Result<void> delete_authority_file(const std::filesystem::path& path) {
  std::error_code error;
  std::filesystem::remove(path, error);
  if (!error) return runtime::sync_folder(path.parent_path());
  return fail(Code::kStore, "cannot delete " + printable(path.native()) + ": " + error.message());
}

Error no_authority() {
  return {Code::kNotFound,
          "this machine has no authority; run this command on the machine, and as the user, that "
          "issued the credentials, or name the authority's folder with --authority"};
}

}  // namespace

Result<AuthorityFile> read_authority_file(const std::filesystem::path& folder) {
  const auto path = folder / trust::kAuthorityFile;
  if (folder.empty() || !runtime::is_visible(path)) return fail(no_authority());
  if (const auto hidden = runtime::check_private_folder(folder); !hidden)
    return fail(hidden.error());
  const auto text = read_private_text(path, limits::kCredentialFileBytes);
  if (!text) return fail(text.error());
  if (auto file = parse_authority(*text)) return std::move(*file);
  return fail(Code::kStore, printable(path.native()) + " is damaged; restore it from a backup");
}

Result<runtime::PrivateFile> lock_folder(const std::filesystem::path& folder) {
  if (const auto made = runtime::make_private_folder(folder); !made) return fail(made.error());
  auto lock = runtime::PrivateFile::open(folder, O_RDONLY | O_DIRECTORY);
  if (!lock) return lock;
  if (const auto locked = lock->lock(); !locked) return fail(locked.error());
  return lock;
}

AuthorityFolder::AuthorityFolder(std::filesystem::path folder, runtime::PrivateFile lock,
                                 AuthorityFile file)
    : folder_(std::move(folder)),
      lock_(std::move(lock)),
      file_(std::move(file)),
      revocations_(file_.public_key) {}

Result<AuthorityFolder> AuthorityFolder::open(const std::filesystem::path& folder) {
  if (folder.empty() || !runtime::is_visible(folder)) return fail(no_authority());
  auto lock = lock_folder(folder);
  if (!lock) return fail(lock.error());
  auto file = read_authority_file(folder);
  if (!file) return fail(file.error());
  AuthorityFolder opened(folder, std::move(*lock), std::move(*file));
  if (const auto read = opened.read_issued(); !read) return fail(read.error());
  auto revocations = runtime::load_revocations(
      {.authority = opened.public_key(), .second_authority = opened.file_.previous()}, folder);
  if (!revocations) return fail(revocations.error());
  opened.revocations_ = std::move(*revocations);
  return opened;
}

Result<void> AuthorityFolder::read_issued() {
  const auto path = folder_ / kIssuedFile;
  if (!runtime::is_visible(path)) return {};
  auto text = read_private_text(path, limits::kIssuedFileBytes);
  if (!text) return fail(text.error());
  issued_text_ = std::move(*text);
  if (!issued_text_.empty() && !issued_text_.ends_with('\n')) issued_text_ += '\n';
  auto issued = parse_issued(issued_text_, file_);
  if (!issued) {
    return fail(Code::kStore, "line " + std::to_string(issued.error()) + " of " +
                                  printable(path.native()) +
                                  " is damaged or from another authority; restore the file from "
                                  "a backup, or delete the line, whose credential you can then "
                                  "revoke only by its file or its key");
  }
  issued_ = std::move(*issued);
  return {};
}

Result<void> AuthorityFolder::check_is_current(const trust::Key& key) const {
  if (key == public_key()) return {};
  return fail(Code::kInUse, "the authority has been replaced meanwhile; repeat this command");
}

const trust::Certificate* AuthorityFolder::newest(
    const std::string& name, const std::optional<trust::Key>& authority) const {
  const trust::Certificate* found = nullptr;
  for (const IssuedCertificate& one : issued_) {
    if (one.certificate.name == name && one.authority == authority) found = &one.certificate;
  }
  return found;
}

bool AuthorityFolder::is_valid(const trust::Key& key) const {
  return !revocations_.contains(key) && std::ranges::any_of(issued_, [&](const auto& one) {
    return one.certificate.key == key && one.authority == public_key();
  });
}

Result<void> AuthorityFolder::check_name_is_free(const std::string& name) const {
  for (const IssuedCertificate& one : issued_) {
    if (one.certificate.name == name && one.authority == public_key() &&
        !revocations_.contains(one.certificate.key)) {
      return fail(Code::kInUse, "a credential named " + shown(name) +
                                    " exists already; revoke that credential first, or choose "
                                    "another name");
    }
  }
  return {};
}

Result<Bytes> AuthorityFolder::certify(const trust::Authority& signer,
                                       const trust::Certificate& certificate, bool keeps_name) {
  if (const auto same = check_is_current(signer.public_key()); !same) return fail(same.error());
  if (const auto free = check_name_is_free(certificate.name); !free && !keeps_name)
    return fail(free.error());
  for (const auto& earlier : issued_) {
    if (earlier.certificate.key == certificate.key)
      return fail(Code::kInUse, "the key has a certificate already; use a new key");
  }
  auto signed_certificate = signer.certify(certificate);
  if (!signed_certificate) return signed_certificate;
  const WallTime time = std::chrono::floor<std::chrono::seconds>(runtime::wall_now());
  const auto path = folder_ / kIssuedFile;
  auto line = issued_line(time, *signed_certificate);
  auto text = issued_text_ + line;
  if (text.size() > limits::kIssuedFileBytes) {
    return fail(Code::kFull, printable(path.native()) + " has reached its limit of " +
                                 std::to_string(limits::kIssuedFileBytes) +
                                 " bytes; let machines share a credential");
  }
  if (const auto saved = runtime::replace_private_file(path, text); !saved)
    return fail(saved.error());
  issued_text_ = std::move(text);
  issued_.push_back({certificate, time, public_key(), std::move(line)});
  return signed_certificate;
}

Result<trust::Credential> AuthorityFolder::issue(const trust::Authority& signer,
                                                 trust::Certificate certificate) {
  const auto secret = random_key();
  certificate.key = trust::public_key_of(secret);
  auto signed_certificate = certify(signer, certificate);
  if (!signed_certificate) return fail(signed_certificate.error());
  return trust::Credential{secret,
                           std::move(*signed_certificate),
                           std::move(certificate),
                           public_key(),
                           file_.previous(),
                           revocations_};
}

Result<void> AuthorityFolder::revoke(const trust::Authority& signer, const trust::Key& key) {
  if (auto same = check_is_current(signer.public_key()); !same) return same;
  if (const auto added = revocations_.add(signer.revoke(key)); !added) return fail(added.error());
  return runtime::save_revocations(revocations_, folder_);
}

Result<void> AuthorityFolder::rewrite(AuthorityFile file) {
  if (auto same = check_is_current(file.public_key); !same) return same;
  file.replaces = file_.replaces;
  file_ = std::move(file);
  return runtime::replace_private_file(folder_ / trust::kAuthorityFile, authority_text(file_));
}

Result<void> AuthorityFolder::replace(const AuthorityFile& next, const AuthorityFile& old) {
  if (auto same = check_is_current(old.public_key); !same) return same;
  auto kept =
      runtime::replace_private_file(folder_ / trust::kOldAuthorityFile, authority_text(old));
  if (!kept) return kept;
  return runtime::replace_private_file(folder_ / trust::kAuthorityFile, authority_text(next));
}

// In this order, the folder opens after a crash at any point, and the command can be repeated.
Result<void> AuthorityFolder::forget_previous() {
  std::erase_if(issued_,
                [this](const IssuedCertificate& one) { return one.authority != public_key(); });
  issued_text_.clear();
  for (const IssuedCertificate& one : issued_) issued_text_ += one.line;
  auto done = runtime::replace_private_file(folder_ / kIssuedFile, issued_text_);
  if (done) done = delete_authority_file(folder_ / trust::kOldAuthorityFile);
  file_.replaces.clear();
  return done ? rewrite(file_) : done;
}

Result<void> AuthorityFolder::move_to(const std::filesystem::path& target) {
  // The authority comes last, so that a folder with an authority is always complete.
  constexpr std::array kFiles{kIssuedFile, trust::kOldAuthorityFile, trust::kAuthorityFile};
  auto done = runtime::make_private_folder(target);
  for (const char* name : kFiles) {
    if (done) done = runtime::check_can_create(target / name);
  }
  if (!done) return done;
  done = runtime::save_revocations(revocations_, target);
  for (const char* name : kFiles) {
    if (!done || !runtime::is_visible(folder_ / name)) continue;
    const auto text = read_private_text(folder_ / name, limits::kIssuedFileBytes);
    done = text ? runtime::create_private_file(target / name, *text) : fail(text.error());
  }
  if (done) done = open(target).map([](const AuthorityFolder&) {});
  const auto& unwanted = done ? folder_ : target;
  for (auto name = kFiles.rbegin(); name != kFiles.rend(); ++name) {
    if (auto deleted = delete_authority_file(unwanted / *name); done && !deleted) return deleted;
  }
  return done;
}

}  // namespace headrace::cli
