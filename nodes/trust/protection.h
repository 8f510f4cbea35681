// Protection: how a node or a client is protected, as its options, the environment and its files
// decide. docs/operations/security.md states the rules. Any thread; the functions read files.
#pragma once

#include <filesystem>
#include <memory>
#include <vector>

#include "core/base/log.h"
#include "headrace/client.h"
#include "headrace/node.h"
#include "transport/endpoint.h"
#include "transport/security.h"

namespace headrace::runtime {

struct Protection {
  transport::Security security{};
  std::shared_ptr<trust::Revocations> revocations{};  // Null without a credential.
  std::filesystem::path credential_path{};            // Empty if it is not from a file.
  std::vector<Note> warnings{};                       // To log when the node starts.
};

// kForbidden: the role of the certificate may not run a member. Only the role node may.
Result<void> check_node_role(const trust::Certificate& certificate);
// kForbidden: the role of the certificate may not run a leaf. The roles node and worker may.
Result<void> check_worker_role(const trust::Certificate& certificate);
// Whether the program's credential has the role worker. False if it has none or cannot read it.
bool has_worker_role(std::string_view credential_option);

// For a node that listens at `listen`. kInvalid, kNotFound, kForbidden.
Result<Protection> protect_node(const NodeOptions& options, const transport::Endpoint& listen);
// A leaf listens nowhere. Like a client, it uses the default credential if there is one, and then
// accepts a plain node only from a trusted user of this machine.
Result<Protection> protect_leaf(const NodeOptions& options);
Result<Protection> protect_client(const ClientOptions& options);

}  // namespace headrace::runtime
