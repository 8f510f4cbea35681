// Calls: who waits for which answer of the Peer.
//
// Owned by the loop and called by its thread. Each call that is opened gets exactly one answer.
#pragma once

#include <cstdint>
#include <functional>
#include <unordered_map>
#include <vector>

#include "core/peer/peer.h"
#include "nodes/threads/done_queue.h"

namespace headrace::runtime {

// Begins a call at the Peer.
using BeginCall = std::function<void(Peer&, const Now&, CallNumber)>;

struct Waiter {
  std::function<void(Result<Answer>)> callback;
  bool on_worker = false;  // user code: through the DoneQueue; else called on the loop, and short
  std::size_t bytes = 0;   // of its place
  bool adds = false;
  bool placed = true;   // has one of the Places, if it is on_worker
  MonoTime begin_at{};  // not before
};

class Calls final {
 public:
  explicit Calls(DoneQueue& done) : done_(done) {}

  CallNumber open(Waiter waiter);
  // Of an add: each waits for one of its jobs.
  CallNumber open(std::vector<Waiter> adders);
  void answer(AnswerCall&& answer);
  // The Peer has ended, for the reason `why`: its last answers, and all that are open beyond those.
  void end(std::vector<AnswerCall> answers, const Error& why);
  // Without having been opened.
  void answer(Waiter&& waiter, Result<Answer>&& answer);
  // Answers for user code leave for the workers.
  void flush() { done_.push(for_workers_); }

  std::size_t adds() const { return adds_; }  // open ones

 private:
  std::vector<Waiter> close(CallNumber call);

  DoneQueue& done_;
  CallNumber last_ = 0;
  std::size_t adds_ = 0;
  std::unordered_map<CallNumber, std::vector<Waiter>> waiting_;
  std::vector<Done> for_workers_;
};

}  // namespace headrace::runtime
