// What a node was opened with and does not change while it lives: its options, checked, and who it
// is.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "core/store/leveldb_store.h"
#include "core/wire/member.h"
#include "headrace/error.h"
#include "headrace/node.h"
#include "nodes/runtime/service.h"
#include "nodes/runtime/supervisor.h"
#include "nodes/storage/identity.h"
#include "nodes/threads/signal_mask.h"
#include "nodes/trust/protection.h"
#include "transport/endpoint.h"
#include "transport/transport.h"

namespace headrace::runtime {

class Hosting;  // These three are in hosting.h.
struct HostParts;
struct SetNodeOptions;

// What only the programs and tests of Headrace itself ask for.
struct InternalOptions {
  unsigned callback_threads = 2;  // for events and the answers of add_async
  bool callbacks_on_loop = true;  // those of single events, if they are quick
  LevelDbOptions store{};
  std::shared_ptr<transport::Traffic> traffic{};  // counts there, if set
  Service service{};                              // of a daemon
  SignalMask signals{};  // of callbacks: that of the thread which makes this
  LogSink log{};         // If set, replaces NodeOptions::note.
  std::optional<Supervisor> supervisor{};  // of a child process of `headrace worker`
  // For a node with a data directory. open_node() fills this in.
  std::unique_ptr<Hosting> (*make_hosting)(HostParts parts) = nullptr;
  std::shared_ptr<const SetNodeOptions> set{};  // of the node of a replica set
  bool logs_abandoned_jobs = false;  // Otherwise the program reports abandoned_jobs() itself.
  bool is_beside_daemon = false;     // The node prefers the ports that a daemon's firewall admits.
  bool logs_opened_store = true;     // Otherwise the program logs opened_store() itself.
  bool is_service = false;           // See core/context/installation.h.
};

// As Node::open, for those programs.
Result<Node> open_node(NodeOptions options, InternalOptions internal);
// Whether the calling thread runs a callback of that node.
bool in_callback(const Node& node);
// Names the deferred jobs that were requeued because they were unfinished when the node closed.
std::vector<std::string> abandoned_jobs(const Node& node);
bool expects_listeners(const Node& node, std::string_view topic);  // See EventPlane.
void send_events(const Node& node, MonoTime since);                // See Runtime.
// Ends the drain of a close() that is in progress on another thread after `drain` at the latest.
void shorten_drain(const Node& node, Millis drain);
// Whether the node has a large message under way to another node, and the message advances.
bool is_sending(const Node& node);
// Says whether the node's store is new, or how many jobs it had at the start. Empty without a store.
std::optional<Note> opened_store(const Node& node);
// Empty if the node has no credential, or was given the credential as text.
const std::filesystem::path& credential_path(const Node& node);
trust::Mode security_mode(const Node& node);
// kForbidden: the node has stopped, because its credential has been revoked.
Result<void> check_credential(const Node& node);

struct Setup {
  NodeOptions options;
  InternalOptions internal;
  Identity identity;
  transport::Endpoint listen;  // as asked for, in numbers
  transport::Endpoint replica_listen;  // for the node of a replica set, in numbers
  wire::Description place;     // where others reached it at its start, see place_of()
  std::uint64_t cluster = 0;      // wire::cluster_hash
  std::uint16_t beacon_port = 0;  // 0: none
  bool keeps_installations_apart = false;  // See core/context/installation.h.
  Protection protection;
  bool is_new_store = false;
  std::optional<Note> opened_store;

  bool keeps() const { return !options.data.empty(); }
};

// Checks `options` and fills in what needs no store and no socket. kInvalid, kForbidden, naming the
// value and the way out.
Result<Setup> make_setup(NodeOptions options, InternalOptions internal);

// Where commands and clients look for a node unless they name one.
transport::Endpoint default_endpoint();

// The pytest fixture sets $HEADRACE_BEACON to "test:PORT". Every node then discovers only the nodes
// on that port, and a node with `lan` stays on loopback.
void confine_to_test(NodeOptions& options);

// kInvalid unless a node may have this name.
Result<void> check_node_name(std::string_view name);
// kInvalid unless a node may have these tags.
Result<void> check_tags(const std::map<std::string, std::string>& tags);

// Where others reach a node whose sockets are bound there: the same, or if that means all interfaces,
// this machine's addresses as they are now. Only what a Description says of that is filled in.
wire::Description place_of(transport::Endpoint control, transport::Endpoint data);

}  // namespace headrace::runtime
