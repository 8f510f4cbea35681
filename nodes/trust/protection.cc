#include "nodes/trust/protection.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "core/base/shell_word.h"
#include "core/base/utf8.h"
#include "core/trust/pairing_advice.h"
#include "headrace/limits/security.h"
#include "nodes/trust/credential_files.h"
#include "nodes/trust/revocation_file.h"
#include "nodes/trust/saved_endpoints.h"
#include "nodes/trust/user_names.h"
#include "transport/address.h"

namespace headrace::runtime {
namespace {

using trust::Mode;

// Leaves the mode at kPlain if there is no credential.
Result<Protection> with_credential(std::string_view option, Mode mode,
                                   const std::filesystem::path& data) {
  auto found = find_credential(option);
  if (!found) return fail(found.error());
  if (!found->credential) return Protection{};
  auto revocations = load_revocations(*found->credential, data);
  if (!revocations) return fail(revocations.error());
  return Protection{{mode, found->credential, revocations->by_key()},
                    std::make_shared<trust::Revocations>(std::move(*revocations)),
                    std::move(found->path)};
}

Result<Mode> mode_of(const NodeOptions& options, const transport::Endpoint& listen) {
  const auto migrate = wants_migration(options.migrate);
  if (!migrate) return fail(migrate.error());
  const bool named = names_credential(options.credential);
  if (options.insecure && named && !*migrate) {
    return fail(Code::kInvalid,
                "a credential is named (by --credential or $HEADRACE_CREDENTIAL), but --insecure "
                "would not use it; leave out one of them, or pass --migrate for a rolling upgrade");
  }
  if (options.insecure) return *migrate ? Mode::kPlainMigrating : Mode::kPlain;
  if (listen.is_loopback() && !named) return Mode::kPlain;
  return *migrate ? Mode::kSecureMigrating : Mode::kSecure;
}

Error lacks_credential(Mode mode, const NodeOptions& options, const transport::Endpoint& listen) {
  const auto advice = "; to join a cluster, " + trust::how_to_pair() +
                      "; to create a cluster, run `headrace pair` here; or name a credential with "
                      "--credential or $HEADRACE_CREDENTIAL";
  if (mode == Mode::kPlainMigrating)
    return {Code::kForbidden, "--migrate needs a credential, and this machine has none" + advice};
  return {Code::kForbidden, "cannot listen on " + (options.lan ? "the network" : listen.text()) +
                                " without a credential" + advice +
                                "; to do without encryption and authentication on a trusted "
                                "network, pass --insecure (Python: insecure=True)"};
}

// What a plain node needs in order to join a secure node.
std::string how_to_join(const NodeOptions& options) {
  const std::string restart = std::string("start this node with lan=True (commands: --lan)") +
                              (options.insecure ? " and without --insecure" : "");
  const auto found = find_credential("");
  if (!found || !found->credential)
    return "; to join that node, " + trust::how_to_pair() + "; then " + restart;
  const trust::Role role = found->credential->certificate.role;
  if (role == trust::Role::kNode) return "; to join that node, " + restart;
  return "; this machine has the role " + std::string(role_name(role)) +
         ", so use a client (Python: headrace.connect()); for a node, " +
         trust::how_to_pair_again(" --role node") + "; then " + restart;
}

// An empty `cluster` stands for the one that the credential is bound to, or else for any cluster.
Result<void> choose_cluster(transport::Security& security, const std::string& cluster) {
  const auto& own = security.credential->certificate;
  security.cluster = cluster.empty() ? own.cluster : cluster;
  if (own.is_valid_in(cluster)) return {};
  return fail(Code::kForbidden,
              "the credential " + shown(own.name) + " is bound to the cluster " +
                  shown(own.cluster) + ", not " + shown(cluster) +
                  "; change --cluster (Python: cluster=), or get another credential from `headrace "
                  "keygen` or `headrace pair`, with --cluster " +
                  shell_word(printable(cluster)) + " or --all-clusters");
}

tl::unexpected<Error> has_wrong_role(const trust::Certificate& certificate, const char* need) {
  return fail(Code::kForbidden, "the credential " + shown(certificate.name) + " has the role " +
                                    std::string(role_name(certificate.role)) + ", but " + need +
                                    "; to raise the role, " +
                                    trust::how_to_pair_again(" --role node"));
}

Result<void> check_may_be_node(const Protection& protection, bool is_leaf) {
  const auto& own = protection.security.credential->certificate;
  if (auto good = is_leaf ? check_worker_role(own) : check_node_role(own); !good) return good;
  if (!protection.revocations->contains(own.key)) return {};
  return fail(Code::kForbidden, "the credential " + shown(own.name) +
                                    " has been revoked; to get a new one, " +
                                    trust::how_to_pair_again());
}

Result<std::vector<uid_t>> admitted_users(const NodeOptions& options, Mode mode) {
  if (trust::listens_securely(mode) && !options.is_private && options.allow_users.empty())
    return std::vector<uid_t>();
  if (options.allow_users.size() > limits::kAllowedUsers) {
    return fail(Code::kInvalid, "at most " + std::to_string(limits::kAllowedUsers) +
                                    " users can be allowed; give the others a credential");
  }
  std::vector<uid_t> users{::geteuid()};
  for (const auto& name : options.allow_users) {
    const auto user = user_named(name);
    if (!user) return fail(user.error());
    if (std::ranges::find(users, *user) == users.end()) users.push_back(*user);
  }
  return users;
}

void warn_of_mode(Protection& protection, const transport::Endpoint& listen) {
  const auto mode = protection.security.mode;
  if (mode == Mode::kSecureMigrating) {
    protection.warnings.push_back(
        {LogCode::warning("security.migrating"),
         "this node also connects to nodes in plain text; once every node is secure, restart it "
         "without --migrate"});
  } else if (!trust::listens_securely(mode) && !listen.is_loopback()) {
    protection.warnings.push_back(
        {LogCode::warning("security.insecure"),
         "--insecure is set, so anyone who can reach this node can read "
         "and change all data; `headrace pair --help` explains encryption and authentication"});
  }
}

// A paired machine seldom wants a plain store at the default address. Any other address was chosen.
void warn_of_local_store(Protection& protection, const transport::Endpoint& listen) {
  if (!listen.is_loopback() || listen.port != transport::kDefaultPort) return;
  const auto found = find_credential("");
  if (!found || !found->credential) return;
  const auto& own = found->credential->certificate;
  const auto saved = load_endpoints(saved_endpoints_path(), own.key).value_or("");
  if (own.role == trust::Role::kNode) {
    protection.warnings.push_back(
        {LogCode::warning("node.store_on_loopback"),
         "this store listens only on loopback, so paired machines cannot connect" +
             (saved.empty() ? "" : ", and programs on this machine use " + saved + " instead") +
             "; start it with --lan (Python: lan=True)"});
  } else if (!saved.empty()) {
    protection.warnings.push_back(
        {LogCode::warning("node.separate_store"),
         "this store is separate from the paired cluster at " + saved +
             ", which programs on this machine use; to run that cluster's jobs, start a worker "
             "without --data"});
  }
}

}  // namespace

Result<void> check_node_role(const trust::Certificate& certificate) {
  if (certificate.role == trust::Role::kNode) return {};
  return has_wrong_role(certificate, "a member of the cluster needs the role node");
}

Result<void> check_worker_role(const trust::Certificate& certificate) {
  if (certificate.role == trust::Role::kNode || certificate.role == trust::Role::kWorker) return {};
  return has_wrong_role(certificate, "a worker needs the role node or worker");
}

bool has_worker_role(std::string_view credential_option) {
  const auto found = find_credential(credential_option);
  return found && found->credential && found->credential->certificate.role == trust::Role::kWorker;
}

Result<Protection> protect_node(const NodeOptions& options, const transport::Endpoint& listen) {
  const auto mode = mode_of(options, listen);
  if (!mode) return fail(mode.error());
  Result<Protection> protection;
  if (*mode != Mode::kPlain) {
    protection = with_credential(options.credential, *mode, options.data);
    if (!protection) return protection;
    if (!protection->security.credential) return fail(lacks_credential(*mode, options, listen));
    if (auto good = check_may_be_node(*protection, false); !good) return fail(good.error());
    if (auto good = choose_cluster(protection->security, options.cluster); !good)
      return fail(good.error());
  } else {
    protection->security.how_to_join = how_to_join(options);
    if (!options.data.empty()) warn_of_local_store(*protection, listen);
  }
  auto users = admitted_users(options, *mode);
  if (!users) return fail(users.error());
  protection->security.admitted_users = std::move(*users);
  warn_of_mode(*protection, listen);
  return protection;
}

Result<Protection> protect_leaf(const NodeOptions& options) {
  const transport::Endpoint anywhere{"*"};
  const auto mode = mode_of(options, anywhere);
  if (!mode) return fail(mode.error());
  if (*mode == Mode::kPlain)
    return Protection{{.how_to_join = "; to join that node, leave out --insecure"}};
  auto protection = with_credential(options.credential, *mode, {});
  if (!protection) return protection;
  auto& security = protection->security;
  if (!security.credential) {
    security.how_to_join = "; to join that node, " + trust::how_to_pair();
    if (*mode != Mode::kPlainMigrating) return protection;
    return fail(lacks_credential(*mode, options, anywhere));
  }
  security.trusts_local_users = !names_credential(options.credential);
  if (auto good = check_may_be_node(*protection, true); !good) return fail(good.error());
  if (auto good = choose_cluster(security, options.cluster); !good) return fail(good.error());
  return protection;
}

Result<Protection> protect_client(const ClientOptions& options) {
  const auto migrate = wants_migration(options.migrate);
  if (!migrate) return fail(migrate.error());
  const bool accepts_plain = *migrate || options.insecure;
  auto protection = with_credential(options.credential,
                                    accepts_plain ? Mode::kSecureMigrating : Mode::kSecure, {});
  if (!protection || !protection->security.credential) return protection;
  // A paired user also runs plain nodes on loopback, but a named credential asks for proof.
  protection->security.trusts_local_users = !names_credential(options.credential);
  const auto good = choose_cluster(protection->security, options.cluster);
  // A client that names another cluster than its default credential's may mean such a plain node.
  if (!good && !protection->security.trusts_local_users) return fail(good.error());
  return protection;
}

}  // namespace headrace::runtime
