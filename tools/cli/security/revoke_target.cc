#include "tools/cli/security/revoke_target.h"

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "nodes/trust/credential_files.h"

namespace headrace::cli {
namespace {

// After `pair --replace`, several valid credentials have one name. An authority's newest credential
// counts even if it is revoked, so that a repeated command sends that revocation again.
std::vector<trust::Certificate> all_with_name(const AuthorityFolder& folder,
                                              const std::string& name) {
  std::vector<trust::Certificate> found;
  for (const IssuedCertificate& one : folder.issued()) {
    if (one.certificate.name != name) continue;
    if (!folder.revocations().contains(one.certificate.key) ||
        folder.newest(name, one.authority) == &one.certificate)
      found.push_back(one.certificate);
  }
  return found;
}

Result<trust::Certificate> certificate_in_file(const AuthorityFolder& folder,
                                               const std::filesystem::path& path) {
  const auto found = runtime::find_credential(path.native());
  if (!found) return fail(found.error());
  const trust::Credential& credential = *found->credential;
  if (credential.authority == folder.public_key() ||
      credential.authority == folder.file().previous())
    return credential.certificate;
  return fail(Code::kForbidden,
              "the credential in " + printable(path.native()) + " is from another authority");
}

}  // namespace

trust::Certificate certificate_with_key(const AuthorityFolder& folder, const trust::Key& key) {
  for (const IssuedCertificate& one : folder.issued()) {
    if (one.certificate.key == key) return one.certificate;
  }
  return {.key = key};
}

Result<std::vector<trust::Certificate>> certificates_to_revoke(const AuthorityFolder& folder,
                                                               const std::string& word) {
  if (auto named = all_with_name(folder, word); !named.empty()) return named;
  if (const auto path = runtime::expand_path(word); !word.empty() && runtime::is_visible(path)) {
    return certificate_in_file(folder, path).map([](const trust::Certificate& one) {
      return std::vector{one};
    });
  }
  if (const auto key =
          trust::key_from(trust::from_base64(trim_ends(word, " \t\r\n\"=")).value_or("")))
    return std::vector{certificate_with_key(folder, *key)};
  if (word.find(trust::kCredentialPrefix) != std::string::npos)
    return fail(Code::kInvalid, "give the file of the credential, not its text");
  return fail(Code::kNotFound,
              "no credential is named " + shown(word) +
                  ", and that is neither a file nor a key; \"headrace keys\" lists the names");
}

}  // namespace headrace::cli
