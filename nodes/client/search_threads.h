// SearchThreads: makes the attempts of a NodeSearch in the background, each on a thread of its own.
//
// One thread owns the object. The destructor cancels the attempts and joins their threads.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "core/client/node_search.h"
#include "nodes/client/channel_slot.h"

namespace headrace::client {

class SearchThreads final {
 public:
  // `nodes` are the plan's endpoints. `on_end` runs on a thread of the search, when take() has a
  // result.
  SearchThreads(SearchPlan plan, std::vector<transport::Endpoint> nodes,
                transport::Security security, bool extends_timeout, std::function<void()> on_end);
  ~SearchThreads();
  SearchThreads(const SearchThreads&) = delete;
  SearchThreads& operator=(const SearchThreads&) = delete;

  // Empty while the search goes on. If a node was found, `channel` receives the connection to that
  // node. Take the result only once.
  std::optional<Result<FoundNode>> take(Channel& channel);

 private:
  void run(std::size_t attempt);
  bool wait_for_turn(std::size_t attempt);
  Result<Greeting> reach(std::size_t endpoint);
  Result<Greeting> greet(transport::ClientChannel& channel);
  void record(std::size_t attempt, Result<Greeting> outcome);
  void wait_for_better();
  bool is_over();

  const std::vector<transport::Endpoint> nodes_;
  const transport::Security security_;
  const bool extends_timeout_;
  const std::function<void()> on_end_;
  std::vector<std::thread> threads_;

  std::mutex mutex_;
  std::condition_variable changed_;
  NodeSearch search_;  // Its plan and its deadline never change, and are read without the lock.
  std::vector<Channel> channels_;  // By endpoint.
};

}  // namespace headrace::client
