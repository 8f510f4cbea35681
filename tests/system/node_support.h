// Whole nodes in one process, for tests of what they do together.
#pragma once

#include <poll.h>

#include <catch2/catch.hpp>
#include <string>
#include <thread>
#include <vector>

#include "headrace/node.h"
#include "tests/unit/nodes/support.h"

namespace headrace::test {

// The value, or a failed test that shows the error.
template <typename T>
T must(Result<T> result) {
  if (!result) FAIL(std::string(code_name(result.error().code)) + ": " + result.error().message);
  return std::move(*result);
}
inline void must(Result<void> result) {
  if (!result) FAIL(std::string(code_name(result.error().code)) + ": " + result.error().message);
}

inline Node open_owner(const TemporaryDirectory& directory) {
  return must(Node::open({.name = "owner", .data = directory.path()}));
}
// A node without a store that has met `seed`.
inline Node open_worker(const Node& seed) {
  auto node = must(Node::open({.name = "worker", .join = {seed.endpoint()}}));
  must(node.wait_ready(Millis{20'000}));
  return node;
}

inline JobSpec spec(std::string topic, ParamSet params = {}) {
  JobSpec spec;
  spec.topic = std::move(topic);
  spec.params = std::move(params);
  return spec;
}

inline constexpr Millis kLong{20'000};
// For the largest payloads, which need many seconds of processor time under a sanitizer.
inline constexpr Millis kTransfer{120'000};

// Closes with a short drain. After the drain, close() waits only a moment for callbacks that return because the
// node has closed. On a busy machine, a second call has to wait for them. Returns whether one call was enough,
// so that a test can repeat its steps until it was.
inline bool close_and_wait(Node& node, Millis drain) {
  auto closed = node.close(drain);
  const bool late = !closed && closed.error().code == Code::kTimeout;
  must(late ? node.close(kLong) : std::move(closed));
  return !late;
}

// Runs the test case twice. In the second run, threads of the program run the node's callbacks. There are
// three threads, because the tests let callbacks block. Destroy the object before the node.
class BothModes final {
 public:
  static bool choose() { return GENERATE(false, true); }

  explicit BothModes(Node& node, bool in_program = choose()) {
    for (int count = 0; in_program && count < 3; ++count) {
      threads_.emplace_back([&node, descriptor = must(node.descriptor())](const std::stop_token& stop) {
        for (pollfd ready{descriptor, POLLIN, 0}; !stop.stop_requested(); node.run_ready()) ::poll(&ready, 1, 10);
      });
    }
  }

 private:
  std::vector<std::jthread> threads_;
};

}  // namespace headrace::test
