#include "nodes/client/default_node.h"

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <string>

#include "core/base/shell_word.h"
#include "core/base/utf8.h"
#include "core/trust/pairing_advice.h"
#include "nodes/trust/credential_files.h"
#include "nodes/trust/last_store.h"
#include "nodes/trust/private_file.h"
#include "nodes/trust/saved_endpoints.h"
#include "nodes/trust/user_names.h"
#include "transport/address.h"
#include "transport/listening/local_users.h"

namespace headrace::client {
namespace {

void warn_of_unused_endpoints(const std::filesystem::path& path) {
  static std::atomic<bool> warned{false};
  if (warned.exchange(true)) return;
  const auto line = "headrace: warning: the endpoints in " + printable(path.native()) +
                    " are for a credential that this program does not have, so it uses " +
                    std::string(kDefaultEndpoint) + "; delete that file, or " +
                    trust::how_to_pair_again() + '\n';
  std::fputs(line.c_str(), stderr);
}

}  // namespace

Result<ClientOptions> with_default_node(ClientOptions options) {
  if (options.endpoint != kUnnamedEndpoint) return options;
  options.endpoint = kOwnEndpoint;
  const auto path = runtime::saved_endpoints_path();
  if (!runtime::is_visible(path)) return options;
  const auto found = runtime::find_credential(options.credential);
  if (!found) return fail(found.error());
  const auto saved = found->credential
                         ? runtime::load_endpoints(path, found->credential->certificate.key)
                         : std::string();
  if (saved && saved->empty()) {
    if (!runtime::names_credential(options.credential)) warn_of_unused_endpoints(path);
    return options;
  }
  if (const char* named = std::getenv("HEADRACE_NODE"); named != nullptr && *named != '\0') {
    options.endpoint = named;
    return options;
  }
  if (!saved) return fail(saved.error());
  if (options.insecure || runtime::wants_migration(options.migrate).value_or(false)) {
    return fail(Code::kInvalid,
                "the saved endpoints (" + *saved +
                    ") need a secure link; to use --insecure, --migrate or $HEADRACE_MIGRATE, "
                    "also name the node with --node or $HEADRACE_NODE");
  }
  options.endpoint = *saved;
  if (!runtime::names_credential(options.credential)) options.credential = found->path.string();
  return options;
}

std::string advice_for_default_address(const trust::Credential& credential) {
  if (const auto data = runtime::last_secure_store(transport::kDefaultPort); !data.empty()) {
    return "this machine's store is not running; start it as before, or with `headrace node --lan "
           "--data " +
           printable(shell_word(data.native())) + "`";
  }
  const auto load = [&](const std::filesystem::path& path) {
    return runtime::load_endpoints(path, credential.certificate.key).value_or("");
  };
  const auto paired = load(runtime::paired_endpoints_path());
  if (paired.empty() || paired == kDefaultEndpoint ||
      !load(runtime::saved_endpoints_path()).empty())
    return "";
  return "this machine is paired with the store at " + paired +
         "; to let its programs use that store, run `headrace pair --make-default`";
}

Result<void> check_user_of_default_node(const transport::Endpoint& node,
                                        const std::vector<std::uint32_t>& admitted_users) {
  const auto owner = transport::listener_at(node);
  if (!owner || transport::is_trusted_user(*owner)) return {};
  const uid_t own = ::geteuid();
  const bool is_admitted = own == 0 || std::ranges::count(admitted_users, own) > 0;
  return fail(Code::kForbidden, "the node at the default address belongs to the user " +
                                    runtime::name_of_user(*owner) + "; to use that node, " +
                                    (is_admitted ? ""
                                                 : "have it started with --allow-user " +
                                                       runtime::name_of_user(own) + ", and ") +
                                    "name it with --node " + node.text() +
                                    " (Python: node=) or $HEADRACE_NODE");
}

}  // namespace headrace::client
