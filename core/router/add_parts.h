// An add that is too large for one message goes to its owner in parts. Each part is sent when the
// previous part has arrived. The owner joins the parts in memory, and adds all jobs or none.
//
// All callers together may have limits::kPartsBytes waiting, and a limited credential a share of
// that. A caller that sends no part for half a minute must start again.
#pragma once

#include <map>
#include <vector>

#include "core/base/shares.h"
#include "core/call/calls.h"
#include "core/router/caller.h"
#include "core/router/large_payloads.h"

namespace headrace {

// `wrapper_bytes` is the size of what is sent around the call.
bool needs_parts(const call::AddJobs& add, std::size_t wrapper_bytes = 0);
call::AddPart part_of(const call::AddJobs& add, std::size_t first);
// The answer to a part while `count` jobs of the add have arrived, and the answer to the last part.
Bytes part_answer(std::size_t count);
Bytes whole_add_answer(const Added& added);

class AddParts final {
 public:
  AddParts();

  // Returns how many jobs of the add have arrived. Once all have arrived, they are moved into `part`.
  // Fails with kFull or kInvalid.
  Result<std::size_t> take(MonoTime now, const Caller& caller, call::AddPart& part);
  void forget_silent(MonoTime now, const LargePayloads& payloads);

 private:
  struct Begun {
    std::vector<NewJob> jobs;
    std::size_t bytes = 0;
    MonoTime heard{};
    Bytes source{};        // As LargePayloads knows the caller.
    std::string holder{};  // See Shares.
  };
  using Adds = std::map<std::pair<Bytes, std::uint64_t>, Begun>;  // By source and call.
  Adds::iterator erase(Adds::iterator add);

  Adds adds_;
  std::size_t bytes_ = 0;
  Shares shares_;
};

}  // namespace headrace
