#include "tools/cli/security_options.h"

#include <utility>

#include "core/trust/credential.h"
#include "nodes/storage/data_directory.h"
#include "nodes/trust/private_file.h"

namespace headrace::cli {

void declare_link_security(Options& options, const char* group) {
  auto add = options.group(group);
  add("credential", text_value("FILE"), "Use this credential, not the one from \"headrace pair\".");
  add("migrate", "Also connect to plain-text nodes, during an upgrade.");
  add("insecure", "Allow plain text on the network, with no authentication.");
}

void declare_local_users(Options& options) {
  auto add = options.group("Security");
  add("private", "Do not admit the users that a joined node admits.");
  add("allow-user", texts_value("NAME"),
      "Admit this user of the machine besides your own user and root. May be repeated.");
}

Result<std::string> credential_path(const Options& options) {
  if (!options.has("credential")) return std::string();
  const auto path = options.text("credential");
  const auto start = path.find_first_not_of(" \t\r\n");
  // An unset shell variable must not silently turn a secure node on loopback into a plain one.
  if (start == std::string::npos) {
    return fail(Code::kInvalid, "option --credential: the path is empty; give a credential file");
  }
  if (std::string_view(path).substr(start).starts_with(trust::kCredentialPrefix)) {
    return fail(Code::kInvalid,
                "option --credential: give the path of a file, not the credential's text, because "
                "other users can read a command line; $HEADRACE_CREDENTIAL accepts the text");
  }
  // Expands a leading `~`, as --data does.
  return runtime::data_directory(runtime::expand_service_secret(path)).string();
}

Result<void> read_security(const Options& options, NodeOptions& node) {
  auto credential = credential_path(options);
  if (!credential) return fail(credential.error());
  node.credential = std::move(*credential);
  node.migrate = options.has("migrate");
  node.insecure = options.has("insecure");
  node.is_private = options.has("private");
  node.allow_users = options.all("allow-user");
  return {};
}

}  // namespace headrace::cli
