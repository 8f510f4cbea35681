// HeldAdds: the adds and durable publishes that wait while a node hands its last jobs over.
//
// A hand-over ends when the store has no unfinished job, so steady adds would keep it going
// forever. Held calls are served in their order as soon as the hand-over has ended or failed.
//
// Owned by the TransferService. One thread.
#pragma once

#include <utility>
#include <vector>

#include "core/call/calls.h"
#include "core/router/caller.h"
#include "headrace/limits/node.h"

namespace headrace {

class HeldAdds final {
 public:
  struct Held {
    Ticket ticket{};
    call::Any call;
  };

  // Takes `call` and returns true, unless the limit for such callers is reached. The node's own
  // program has a low limit, because its pending calls are bounded and the hand-over needs one.
  bool hold(Ticket ticket, call::Any& call, bool of_program) {
    const auto* add = std::get_if<call::AddJobs>(&call);
    const auto* part = std::get_if<call::AddPart>(&call);
    if (of_program && program_jobs_ >= limits::kPendingCalls / 2) return false;
    if (bytes_ >= limits::kPendingCallBytes / 4) return false;
    if (of_program) program_jobs_ += add != nullptr ? add->jobs.size() : 1;
    bytes_ += call::bytes_of(call);
    for (std::size_t i = 0; part != nullptr && i < part->jobs.size(); ++i)
      bytes_ += call::bytes_of(part->jobs[i]);
    held_.push_back({ticket, std::move(call)});
    return true;
  }

  std::vector<Held> release() {
    program_jobs_ = bytes_ = 0;
    return std::exchange(held_, {});
  }

 private:
  std::vector<Held> held_;
  std::size_t program_jobs_ = 0, bytes_ = 0;
};

}  // namespace headrace
