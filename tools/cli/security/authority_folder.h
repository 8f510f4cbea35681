// AuthorityFolder: the files `authority` and `issued` in the configuration folder. An object locks
// the folder against other commands while it lives, so do not keep one while you wait for the
// network. One thread. docs/reference/security.md describes the files.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "core/trust/authority.h"
#include "nodes/trust/private_file.h"
#include "tools/cli/security/authority_text.h"

namespace headrace::cli {

class AuthorityFolder final {
 public:
  // kNotFound: this machine has no authority.
  static Result<AuthorityFolder> open();
  // Creates the authority and this machine's default credential if they are missing, and says so on
  // standard error. That credential does not take the name `reserved`. kForbidden: this machine has
  // a credential but no authority.
  static Result<AuthorityFolder> open_or_create(const std::string& reserved);

  const trust::Key& public_key() const { return authority_.public_key(); }
  // The oldest comes first.
  const std::vector<IssuedCertificate>& issued() const { return issued_; }
  const trust::Revocations& revocations() const { return revocations_; }

  // kInUse: a credential that is not revoked has this name.
  Result<void> check_name_is_free(const std::string& name) const;
  // Records the certificate on disk, and returns it with its signature. kInvalid. kInUse: the name
  // or the key is taken.
  Result<Bytes> certify(const trust::Certificate& certificate);
  // Certifies a new key in place of the key of `certificate`. The credential carries the
  // revocations so far.
  Result<trust::Credential> issue(trust::Certificate certificate);
  // Records the revocation on disk. Idempotent.
  Result<void> revoke(const trust::Key& key);

 private:
  AuthorityFolder(std::filesystem::path folder, runtime::PrivateFile lock, const trust::Key& seed);

  static Result<AuthorityFolder> load(const std::filesystem::path& folder,
                                      runtime::PrivateFile lock);
  Result<void> read_issued();
  Result<void> issue_default_credential(const std::string& reserved);

  std::filesystem::path folder_;
  runtime::PrivateFile lock_;
  trust::Authority authority_;
  trust::Revocations revocations_;
  std::string issued_text_;
  std::vector<IssuedCertificate> issued_;
};

// Creates the configuration folder if it is missing, and returns its path.
Result<std::filesystem::path> make_config_folder();

}  // namespace headrace::cli
