// StoreParts: the state machines of one store, and what the services of the StoreEngine share.
//
// Owned by the StoreEngine. One thread. StoreEngine::open() fills the pointers in the order below,
// since each machine is made from what the earlier ones have read.
#pragma once

#include <memory>

#include "core/engine/atomic_writer.h"
#include "core/engine/byte_budget.h"
#include "core/engine/owner_calls.h"
#include "core/engine/record_feed.h"
#include "core/engine/store_generation.h"
#include "core/engine/waiting_calls.h"
#include "core/job/owner/views/queue_inspector.h"
#include "core/router/call_router.h"

namespace headrace {

// An offline store that another store may have replaced. See replaced_stores.h.
struct ReplacedStore {
  // The new store has the old store's address or name, or a worker's owner is still the old store.
  enum class Sign : std::uint8_t { kAddress, kName, kOwner };

  NodeId id{};
  Sign sign = Sign::kAddress;
  std::string name{};  // Empty if it is not known.
};

struct StoreParts {
  NodeContext& node;
  CallRouter& router;
  job::JobIntake& intake;

  SharedSettings settings;
  RecordFeed records{settings};
  StoreGeneration generation{};
  std::unique_ptr<job::JobOwner> owner{};
  std::unique_ptr<outbox::Relay> relay{};
  std::unique_ptr<AtomicWriter> writer{};
  std::unique_ptr<JobTransfer> job_transfer{};
  std::unique_ptr<schedule::Scheduler> scheduler{};

  WaitingCalls waiting{router.pending_calls()};
  ByteBudget for_adds{};
  bool room = true;      // The disk takes new work.
  bool retired = false;  // The store has handed its jobs over permanently.
  // The topics whose runs have been unsuccessful since these times. The list is stored in the
  // owner's record, so that it survives a failover.
  std::map<std::string, WallTime> failing_topics{};
  job::HangLimits hanging_topics{};  // Stored in the same way.
  std::map<NodeId, ReplacedStore> replaced_stores{};
};

// The base of the services, each of which connects one subject to calls, records and membership.
//
// A service serves a call with serve(ticket, call). A call that changes shared records goes to
// make_change(ticket, call) instead, once the store may change records and its machines have seen
// all earlier changes. The StoreEngine finds both functions by the type of the call.
class Service {
 public:
  // `parts` must outlive the service.
  explicit Service(StoreParts& parts) : parts_(parts) {}
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;

 protected:
  ~Service() = default;

  job::AddedBy adder_of(const Caller& caller) const {
    const std::string_view credential = caller.kind == Caller::Kind::kProgram
                                            ? node_.config.credential
                                            : credential_of(caller.identity);
    return job::AddedBy{caller.node, caller.kind == Caller::Kind::kClient}.with(
        credential, tenant_of(caller.identity), !tenant_of(caller.identity).empty());
  }
  job::Origin origin_of(const Caller& caller, call::AddLabel label) const {
    // A limited credential must not be able to act as another caller.
    if (label.caller != 0 && is_limited(caller.identity))
      label.caller ^= wire::cluster_hash(holder_of(caller.identity));
    // The clients of a forwarding node need not wait for each other.
    const auto forwarded = caller.kind == Caller::Kind::kNode ? label.caller : 0;
    return {adder_of(caller), std::hash<BytesView>{}(caller.client) ^ caller.node.low() ^ forwarded,
            label};
  }

  StoreParts& parts_;
  NodeContext& node_ = parts_.node;
  Turn& turn_ = node_.turn;
  CallRouter& router_ = parts_.router;
  const OwnerCalls calls_{router_, turn_};
  PendingCalls& pending_calls_ = router_.pending_calls();
  SharedSettings& settings_ = parts_.settings;
};

}  // namespace headrace
