// NodeSearch: decides when each endpoint is tried, and which of the nodes that answer is the best.
// The driver makes the attempts. An attempt connects, and sends hello_frame() until it is answered.
//
// An attempt begins when the attempts before it have failed, or else 250 ms after the previous one.
// So the order is kept among nodes that answer, and a silent node causes little delay.
//
// The first node that the OwnerRule prefers ends the search. After the answer of any other node,
// the remaining nodes are tried at once, and have a short time to do better.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/client/owner_rule.h"
#include "core/wire/frame.h"

namespace headrace::client {

struct SearchPlan {
  std::vector<std::string> endpoints;  // All endpoints of the client.
  std::vector<std::size_t> order;      // The index of the endpoint for each attempt.
  std::string cluster;                 // Nodes of other clusters are skipped. Empty: any cluster.
  std::string user;                    // As in call::Hello.
  Millis timeout;                      // For the whole search.
  OwnerRule rule;
  std::uint64_t revocations = 0;  // As in call::Hello.
  // For each endpoint, the only node that counts there, or zero. May be empty. The user has not
  // named a pinned endpoint, so any usable node at another endpoint is better.
  std::vector<NodeId> pins{};
};

struct FoundNode {
  std::size_t endpoint = 0;
  Greeting greeting;
};

// Fails with kUnreachable and Reason::kOtherVersion if a node of another protocol version has sent
// the frame. `node` is a noun phrase for that node.
Result<void> check_version(const wire::FrameReader& frame, const std::string& node);

class NodeSearch final {
 public:
  NodeSearch(MonoTime now, SearchPlan plan);

  const SearchPlan& plan() const { return plan_; }
  // An attempt without an answer by then must be recorded as failed with kTimeout, unless the
  // driver knows that its link is slow.
  MonoTime deadline() const { return began_ + plan_.timeout; }
  // When the attempt begins. Each call of record() can make that time earlier.
  MonoTime start_of(std::size_t attempt) const;
  Bytes hello_frame() const;
  // Empty unless the frame answers hello_frame(). Fails as check_version() does.
  static std::optional<Result<Greeting>> greeting_in(BytesView frame);

  // Call this function at most once for each attempt.
  void record(MonoTime now, std::size_t attempt, Result<Greeting> outcome);
  // When tick() ends the search with the best node so far. kNever until a node has answered.
  MonoTime settle_at() const { return settle_at_; }
  void tick(MonoTime now) { over_ = over_ || now >= settle_at_; }
  void cancel() { over_ = true; }
  bool is_over() const { return over_; }
  // An error gives the reason for each endpoint. Its code is kForbidden if every node refuses the
  // client, and otherwise kUnreachable. Its reason is kOtherVersion if no node has this version.
  Result<FoundNode> result() const;

 private:
  NodeId pin_at(std::size_t endpoint) const {
    return endpoint < plan_.pins.size() ? plan_.pins[endpoint] : NodeId{};
  }

  SearchPlan plan_;
  MonoTime began_;
  std::vector<std::optional<Error>> failures_;  // By attempt.
  std::size_t ended_ = 0;                       // The number of recorded attempts.
  std::size_t named_ended_ = 0;                 // The recorded attempts without a pin.
  std::optional<FoundNode> found_;
  MonoTime settle_at_ = kNever;
  bool over_ = false;
};

}  // namespace headrace::client
