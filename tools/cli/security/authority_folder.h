// AuthorityFolder: the files `authority`, `issued` and `revoked` in the authority's folder. An object
// locks the folder against other commands while it lives, so do not keep one while you wait for the
// network or for a passphrase. One thread. docs/reference/security.md describes the files.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "core/trust/authority.h"
#include "nodes/trust/private_file.h"
#include "tools/cli/security/authority_text.h"

namespace headrace::cli {

// Reads the file `authority`, without a lock. kNotFound: the folder has no authority.
Result<AuthorityFile> read_authority_file(const std::filesystem::path& folder);
// Creates the folder if it is missing, and locks it until the result is destroyed.
Result<runtime::PrivateFile> lock_folder(const std::filesystem::path& folder);

class AuthorityFolder final {
 public:
  // kNotFound: the folder has no authority.
  static Result<AuthorityFolder> open(const std::filesystem::path& folder);

  const AuthorityFile& file() const { return file_; }
  const trust::Key& public_key() const { return file_.public_key; }
  // Both include those of the previous authority. The oldest certificate comes first.
  const std::vector<IssuedCertificate>& issued() const { return issued_; }
  const trust::Revocations& revocations() const { return revocations_; }

  // The newest certificate with this name from this authority, or null.
  const trust::Certificate* newest(const std::string& name,
                                   const std::optional<trust::Key>& authority) const;
  // Whether the current authority has issued a certificate for this key, and has not revoked it.
  bool is_valid(const trust::Key& key) const;
  // kInUse: a credential of the current authority that is not revoked has this name.
  Result<void> check_name_is_free(const std::string& name) const;

  // The next three functions fail with kInUse if `signer` is no longer the folder's authority.
  // Records the certificate on disk, and returns it with its signature. kInvalid. kInUse: the name
  // or the key is taken. With `keeps_name`, the holder of the name has asked for the certificate.
  Result<Bytes> certify(const trust::Authority& signer, const trust::Certificate& certificate,
                        bool keeps_name = false);
  // Certifies a new key in place of the key of `certificate`. The credential carries the
  // revocations so far, and trusts the previous authority too.
  Result<trust::Credential> issue(const trust::Authority& signer, trust::Certificate certificate);
  // Records the revocation on disk. Idempotent.
  Result<void> revoke(const trust::Authority& signer, const trust::Key& key);

  // Stores the same authority with another passphrase, or with none. kInUse, as above.
  Result<void> rewrite(AuthorityFile file);
  // Makes `next` the authority, and keeps the current one, `old`, as the file `authority.old`.
  Result<void> replace(const AuthorityFile& next, const AuthorityFile& old);
  // Deletes the previous authority and its list of credentials.
  Result<void> forget_previous();
  // Copies the files to `target`, reads them back, and then deletes them here. The file `revoked`
  // also stays here. kInUse: `target` has an authority.
  Result<void> move_to(const std::filesystem::path& target);

 private:
  AuthorityFolder(std::filesystem::path folder, runtime::PrivateFile lock, AuthorityFile file);

  Result<void> read_issued();
  Result<void> check_is_current(const trust::Key& key) const;

  std::filesystem::path folder_;
  runtime::PrivateFile lock_;
  AuthorityFile file_;
  trust::Revocations revocations_;
  std::string issued_text_;
  std::vector<IssuedCertificate> issued_;
};

}  // namespace headrace::cli
