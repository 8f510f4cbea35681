// OutcomeSet: which parts of one parent have a stored outcome, and the rank of each outcome.
//
// The ranks let the owner merge outcomes without a read. A successful part takes one byte.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "core/call/workflow/calls.h"

namespace headrace::job {

class OutcomeSet final {
 public:
  using Rank = PartOutcome::Rank;

  std::optional<Rank> rank_of(std::uint32_t index) const;
  void set(std::uint32_t index, const Rank& rank, bool has_second_row);
  // The outcome must exist. Returns whether it has a second row.
  bool erase(std::uint32_t index);

  bool empty() const { return size() == 0; }
  std::uint32_t size() const { return succeeded_ + static_cast<std::uint32_t>(others_.size()); }
  std::uint32_t succeeded() const { return succeeded_; }
  std::uint32_t unsuccessful() const { return size() - succeeded_ - retried_; }
  std::uint32_t finished() const { return size() - retried_; }
  std::uint32_t last() const { return static_cast<std::uint32_t>(kinds_.size() - 1); }

  // Both list up to `most` indexes, from `from` upwards.
  std::vector<std::uint32_t> list(std::uint32_t from, std::size_t most) const;
  std::vector<std::uint32_t> list_unsuccessful(std::uint32_t from, std::size_t most,
                                               bool with_retried = false) const;

 private:
  enum class Kind : std::uint8_t { kNone, kSuccess, kLargeSuccess, kOther };

  std::vector<Kind> kinds_;  // By index. The last element is never kNone.
  std::map<std::uint32_t, Rank> others_;
  std::uint32_t succeeded_ = 0;
  std::uint32_t retried_ = 0;  // The parts that have an unfinished copy.
};

}  // namespace headrace::job
