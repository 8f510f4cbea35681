// NodeSearch: finds the best of several nodes that answer a hello, in the background.
//
// Each node is tried on a thread of its own. An attempt begins when the attempts before it have
// failed, or else 250 ms after the previous one. So the order is kept among nodes that answer, and
// a silent node causes little delay.
//
// The first node that the OwnerRule prefers ends the search. After the answer of any other node,
// the remaining nodes are tried at once, and have a short time to do better.
//
// One thread owns the search. The destructor cancels the attempts and joins their threads.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "nodes/client/channel_slot.h"
#include "nodes/client/owner_rule.h"
#include "nodes/client/request.h"

namespace headrace::client {

class NodeSearch final {
 public:
  struct Plan {
    std::vector<transport::Endpoint> nodes;  // In the order of preference.
    transport::Security security;
    std::string cluster;  // Nodes of other clusters are skipped. Empty: any cluster.
    std::string user;     // As in call::Hello.
    Millis timeout;       // For the whole search.
    OwnerRule rule;
  };
  struct Found {
    transport::Endpoint node;
    Channel channel;
    Greeting greeting;
  };

  // `on_end` runs on a thread of the search, when take() has a result.
  NodeSearch(Plan plan, std::function<void()> on_end);
  ~NodeSearch();
  NodeSearch(const NodeSearch&) = delete;
  NodeSearch& operator=(const NodeSearch&) = delete;

  // Empty while the search goes on. An error gives the reason for each node. Its code is kForbidden
  // if every node refuses the client, and otherwise kUnreachable. Take the result only once.
  std::optional<Result<Found>> take();

 private:
  struct Attempt {
    Channel channel{};
    std::optional<Error> failure{};
    std::thread thread{};
  };

  void run(std::size_t index);
  bool wait_for_turn(std::size_t index);
  Result<Greeting> reach(std::size_t index);
  Result<Greeting> greet(transport::ClientChannel& channel);
  void record(std::size_t index, Result<Greeting> outcome);
  void wait_for_better();
  bool is_over();
  Error summary() const;

  const Plan plan_;
  const std::function<void()> on_end_;
  const Steady::time_point began_ = Steady::now();
  const Steady::time_point deadline_;

  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<Attempt> attempts_;
  std::size_t ended_ = 0;  // Attempts.
  std::optional<Found> found_;
  Steady::time_point settle_at_{};  // For `found_`, unless a preferred node answers.
  bool over_ = false;
};

}  // namespace headrace::client
