// KeyOwner: the way of one token to the store that gets the requests with an Idempotency-Key.
//
// A store knows only its own IDs, so a repeat must not follow the token's client to another store.
// That store is `--owner`, or else the owner of the first node. Nodes keep their owner through
// outages, so the first node's answer counts whenever there is one. While the first node is silent,
// another store takes over only if the previous store has retired, has been forgotten or has
// become a host of a replica set.
//
// Orders and unique keys hold within one store. So once the gateway has had a key, the other adds
// return to that store too, when the store returns. Any thread.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <vector>

#include "core/base/log.h"
#include "headrace/client.h"
#include "nodes/client/connection.h"
#include "tools/gateway/background.h"

namespace headrace::gateway {

using ClientPtr = std::shared_ptr<Client>;

class KeyOwner final {
 public:
  // `usual` is the client that `link` has made.
  KeyOwner(ClientOptions link, ClientPtr usual, Background& background, Log log);

  // Null if find_client() is needed. Never blocks.
  ClientPtr known_client() const;
  ClientPtr client_without_key() const;  // Never null, and never blocks.
  // Whether the usual client may have left the store, and find_client() could lead back there.
  bool should_search() const;
  // Blocks while it asks the nodes. kUnreachable: no node leads to the store.
  Result<ClientPtr> find_client();
  // Call this with the answers to the usual client's hellos.
  void observe(const Greeting& greeting);
  // Call this regularly. It notices that known_client() has lost the store, and then ends the calls
  // of that client with kClosed or kOutcomeUnknown.
  void probe();
  void close(MonoTime answered_by);

 private:
  enum class Reach : char { kReached, kDoubtful, kLost };

  Result<ClientPtr> search();
  Result<Greeting> ask_who_takes_over(const NodeId& previous) const;
  Result<ClientPtr> connect_to_owner(const NodeId& owner) const;

  const ClientOptions link_;
  const ClientPtr usual_;
  Background& background_;
  const Log log_;
  // Empty if the usual client keeps to one owner by itself.
  const std::vector<transport::Endpoint> nodes_;

  std::mutex search_mutex_;  // Guards the next two members, and is locked before `mutex_`.
  Result<void> last_search_;
  MonoTime searched_at_{};

  mutable std::mutex mutex_;
  Greeting guide_;      // Names the store. Its owner is zero until a node has answered.
  ClientPtr client_;    // Demands that store.
  NodeId usual_owner_;  // As of the latest hello.
  bool is_closed_ = false;
  // Belongs to `client_`, and is shared with the callbacks of its probes.
  std::shared_ptr<std::atomic<Reach>> reach_;
};

}  // namespace headrace::gateway
