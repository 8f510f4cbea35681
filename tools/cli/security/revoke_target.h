// Finds the credentials that the argument of `headrace revoke` means.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/security/authority_folder.h"

namespace headrace::cli {

// The certificate has no name if the key is not in the list of issued credentials.
trust::Certificate certificate_with_key(const AuthorityFolder& folder, const trust::Key& key);

// `word` is a name, the file of a credential, or a public key. A name can mean two credentials
// while the authority is being replaced, and the newer one then comes last.
// kNotFound, kInvalid, kForbidden.
Result<std::vector<trust::Certificate>> certificates_to_revoke(const AuthorityFolder& folder,
                                                               const std::string& word);

}  // namespace headrace::cli
