// Deadlock detection for callbacks that wait for other callbacks to end.
//
// A callback that ends a registration or a consumer waits for its running callbacks. If one of
// those does the same in reverse, directly or through others, all of them would wait for ever. So a
// thread whose wait would close a cycle does not wait.
//
// Any thread. All nodes of the process share one wait-for graph, because a callback of one node may
// end a registration of another.
#pragma once

namespace headrace::runtime {

// Marks the calling thread as running callbacks of `owner`, a registration or a consumer.
class Running final {
 public:
  explicit Running(const void* owner);
  ~Running();
  Running(const Running&) = delete;
  Running& operator=(const Running&) = delete;

 private:
  friend class Waiting;
  const void* const owner_;
  const Running* const outer_;  // Set if a callback runs a nested loop.
};

// Registers that the calling thread waits for the callbacks of `owner`. Wait only if possible().
class Waiting final {
 public:
  explicit Waiting(const void* owner);
  ~Waiting();
  Waiting(const Waiting&) = delete;
  Waiting& operator=(const Waiting&) = delete;
  bool possible() const { return possible_; }

 private:
  const void* const owner_;
  bool possible_ = true;
};

}  // namespace headrace::runtime
