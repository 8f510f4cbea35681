// `headrace revoke`: records a revocation, and sends all revocations to a node.
#include <iostream>

#include "core/base/utf8.h"
#include "nodes/client/connection.h"
#include "nodes/client/endpoint_list.h"
#include "nodes/trust/credential_files.h"
#include "tools/cli/commands.h"
#include "tools/cli/reach.h"
#include "tools/cli/security/authority_folder.h"
#include "tools/cli/security/new_credential.h"

namespace headrace::cli {
namespace {

struct RecordedRevocation {
  trust::Certificate certificate{};
  std::vector<Bytes> all{};  // Every revocation of the authority.
};

Result<RecordedRevocation> record_revocation(const Options& options) {
  const auto name = options.text("name");
  auto folder = AuthorityFolder::open();
  if (!folder) return fail(folder.error());
  // A name is free again after a revocation, so only its newest credential can be valid.
  const trust::Certificate* newest = nullptr;
  for (const auto& issued : folder->issued()) {
    if (issued.certificate.name == name) newest = &issued.certificate;
  }
  if (newest == nullptr) {
    return fail(Code::kNotFound,
                "no credential is named " + shown(name) + "; \"headrace keys\" lists the names");
  }
  const auto own = runtime::find_credential(options.text_or_empty("credential"));
  if (!own) return fail(own.error());
  if (own->credential && own->credential->certificate.key == newest->key) {
    const auto place = own->path.empty() ? "the credential" : printable(own->path.native());
    return fail(Code::kForbidden,
                "cannot revoke " + shown(name) +
                    ", because this command uses that credential; run \"headrace keygen NEW\", "
                    "replace " +
                    place + " with NEW.cred, restart the programs that use it, and revoke again");
  }
  if (const auto saved = folder->revoke(newest->key); !saved) return fail(saved.error());
  return RecordedRevocation{*newest, folder->revocations().all()};
}

// Returns the endpoint of the node that has confirmed.
Result<std::string> send_revocations(const Options& options, const std::string& node,
                                     const std::vector<Bytes>& revocations) {
  auto client = reach_at(options, node);
  if (!client) return fail(client.error());
  return client->revoke(revocations).map([&] {
    return client::connection_of(*client)->node().text();
  });
}

}  // namespace

int run_revoke(const Arguments& arguments) {
  Options options("revoke", "NAME [OPTION...]",
                  "Revoke the credential NAME permanently. Run this command on the machine with "
                  "the authority. The command records the revocation there and sends it to one "
                  "node, which passes it on to the cluster. It is safe to repeat the command.");
  options.example("headrace revoke workers --node 10.0.0.5:7420");
  options.positional("name");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  const auto node = node_to_reach(options);
  if (const auto endpoint = client::endpoints_of({.endpoint = node}); !endpoint)
    return options.wrong(endpoint.error().message);
  const auto recorded = record_revocation(options);
  if (!recorded) return failure(recorded.error());
  const auto name = shown(recorded->certificate.name);
  const auto sent = send_revocations(options, node, recorded->all);
  if (!sent) {
    const int code = failure(sent.error());
    std::cerr
        << "The revocation of " << name
        << " is recorded on this machine, but no node has confirmed it.\n"
           "Running nodes may still accept the credential. They learn of the revocation\n"
           "from a node that starts on this machine as this user, or with a credential\n"
           "issued from now on. To tell them now, repeat this command with --node ENDPOINT.\n";
    return code;
  }
  if (options.json()) {
    auto json = certificate_json(recorded->certificate);
    json["node"] = *sent;
    std::cout << line(json) << '\n';
  } else {
    std::cout << "Revoked " << name << ".\nThe node at " << *sent
              << " passes the revocation on to all members.\n";
  }
  if (recorded->certificate.role == trust::Role::kNode) {
    std::cerr << "If a node with a data directory used this credential, its jobs now wait.\n"
                 "Retire that node with a new credential: headrace node --retire\n"
                 "If the machine is lost, give up its jobs: headrace host forget NAME\n";
  }
  return kDone;
}

}  // namespace headrace::cli
