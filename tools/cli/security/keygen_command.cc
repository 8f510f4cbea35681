// `headrace keygen`: issues a credential as a file.
#include <iostream>

#include "core/base/utf8.h"
#include "nodes/trust/credential_files.h"
#include "tools/cli/commands.h"
#include "tools/cli/security/authority_folder.h"
#include "tools/cli/security/authority_options.h"
#include "tools/cli/security/new_credential.h"

namespace headrace::cli {
namespace {

// `path` is empty for standard output.
Result<trust::Credential> issue_credential(const Options& options, trust::Certificate certificate,
                                           const std::filesystem::path& path) {
  const bool replaces = !path.empty() && runtime::is_visible(path);
  const auto replaced =
      replaces ? runtime::find_credential(path.native()) : runtime::FoundCredential{};
  if (!replaced) return fail(replaced.error());
  const auto signer = open_or_create_signer(options, certificate);
  if (!signer) return fail(signer.error());
  auto folder = AuthorityFolder::open(authority_folder_of(options));
  if (!folder) return fail(folder.error());
  const auto* earlier = replaces ? &replaced->credential->certificate
                                 : folder->newest(certificate.name, folder->file().previous());
  if (earlier == nullptr && options.has("replace") && folder->file().previous() &&
      !options.has("role"))
    return fail(unknown_rights("keygen"));
  if (earlier != nullptr) inherit_rights(options, *earlier, certificate);
  return folder->issue(*signer, certificate);
}

int keygen_to_file(const Options& options, const trust::Certificate& certificate,
                   const std::string& output) {
  const auto path = runtime::expand_path(output);
  if (const auto can = check_can_write_credential(path, options.has("replace")); !can)
    return failure({can.error().code, can.error().message + "; name another file with --output"});
  const auto credential = issue_credential(options, certificate, path);
  if (!credential) return failure(credential.error());
  if (const auto written = write_credential(path, *credential, options.has("replace")); !written) {
    return failure({written.error().code, written.error().message + "; revoke " +
                                              shown(certificate.name) +
                                              " before you use this name again"});
  }
  if (options.json()) {
    auto json = certificate_json(credential->certificate);
    json["path"] = printable(path.native());
    std::cout << line(json) << '\n';
  } else {
    std::cout << "Wrote the credential " << certificate_summary(credential->certificate) << " to "
              << printable(output) << ".\n"
              << "Keep the file secret. Use it with --credential or HEADRACE_CREDENTIAL.\n";
  }
  return kDone;
}

}  // namespace

int run_keygen(const Arguments& arguments) {
  Options options("keygen", "NAME [OPTION...]",
                  "Issue a credential named NAME, and write it to the file NAME.cred. Several "
                  "machines or containers may share one credential. The first use also creates "
                  "the cluster's authority (its signing key) and this machine's credential.");
  options.positional("name");
  declare_rights(options);
  options.add()("output", text_value("FILE"),
                "Write to FILE, which must not exist yet. - is standard output.")(
      "replace",
      "Replace the credential in the file, which stays valid. The new credential keeps its role, "
      "its topics and its cluster, unless you give others.");
  declare_authority(options, true);
  options.example("headrace keygen hall --role client --topic sensor");
  if (const auto code = options.parse(arguments)) return *code;
  const auto certificate = requested_certificate(options, options.text("name"));
  if (!certificate) return options.wrong(certificate.error().message);
  const auto output = options.has("output") ? options.text("output") : certificate->name + ".cred";
  if (output.empty()) return options.wrong("option --output: must not be empty");
  if (output != "-") return keygen_to_file(options, *certificate, output);
  if (options.json()) return options.wrong("--json cannot be combined with --output -");
  const auto credential = issue_credential(options, *certificate, {});
  if (!credential) return failure(credential.error());
  std::cout << trust::credential_text(*credential) << '\n';
  return kDone;
}

}  // namespace headrace::cli
