// Calls about the outcomes of a workflow's parts. core/call/calls.h explains what a call type
// declares. A workflow is added with Transact.
#pragma once

#include <cstdint>
#include <optional>
#include <tuple>
#include <vector>

#include "core/call/action.h"
#include "core/call/answers.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/workflows.h"

namespace headrace {

// How a part has ended. The parent's owner keeps one for each part.
struct PartOutcome {
  std::uint32_t index = 0, copy = 0;  // As in WorkflowLink.
  JobId id{};
  JobState state = JobState::kSucceeded;
  WallTime finished{};
  Bytes body{};  // The encoded result, or else the error.
  // If not zero, the parent waits for this copy, whose number is `copy`. The other fields then
  // describe the job that was retried.
  JobId retried_as{};

  // Of two outcomes for one index, the higher rank counts. So repeats and reordering do no harm.
  struct Rank {
    bool succeeded = false;
    std::uint32_t copy = 0;
    bool is_final = false;
    auto operator<=>(const Rank&) const = default;
  };
  Rank rank() const {
    if (state == JobState::kSucceeded) return {true, 0, true};
    return {false, copy, retried_as.is_zero()};
  }

  void fields(auto& f) {
    f.number(index, limits::kWorkflowJobs).number(copy).id(id);
    f.number(state, static_cast<std::uint64_t>(kLastJobState)).time(finished);
    f.bin(body, limits::kResultBytes).later(retried_as, JobId{});
  }
};

// Some outcomes of one parent.
struct KeyOutcomes {
  JobId key{};
  std::vector<PartOutcome> outcomes{};

  void fields(auto& f) { f.id(key).list(outcomes, limits::kPartsInPage); }
};

namespace call {

// Reads one page of the outcomes that a parent has. Fails with kNotFound if the owner keeps no
// outcomes for that job.
struct ReadParts {
  static constexpr Kind kKind{152};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kRead;
  using Answer = Bytes;  // A Page.
  struct Page {
    std::uint32_t total = 0;
    std::uint32_t next = 0;  // The index at which the next page begins, or `total` at the end.
    std::vector<PartOutcome> outcomes{};

    void fields(auto& f) { f.number(total).number(next).list(outcomes, limits::kPartsInPage); }
  };
  NodeId owner{};
  std::uint64_t number = 0;  // The parent's number at `owner`.
  std::uint32_t from = 0;
  bool only_to_retry = false;  // Only the unsuccessful parts that have no unfinished copy.
  bool with_retried = false;   // With `only_to_retry`: also the parts that have such a copy.
  bool for_run = false;        // Fails with kNotFound if another run has returned a workflow since.

  NodeId addressee() const { return owner; }
  void fields(auto& f) {
    f.id(owner).number(number).number(from).flag(only_to_retry).flag(with_retried).flag(for_run);
  }
};

// Asks an owner what it has of these wait keys.
struct FindWaits {
  static constexpr Kind kKind{153};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kExchangeOutcomes;
  using Answer = Bytes;  // A Found.
  struct Holding {
    bool has_parent = false;
    std::uint32_t parts = 0;  // The unfinished parts, and the outcomes that seek their parent.

    void fields(auto& f) { f.flag(has_parent).number(parts); }
  };
  struct Found {
    std::vector<Holding> holdings{};  // One for each key.

    std::size_t items() const { return holdings.size(); }
    void fields(auto& f) { f.list(holdings, limits::kIdsInQuestion); }
  };
  NodeId at{};
  std::vector<JobId> keys{};

  NodeId addressee() const { return at; }
  std::size_t items() const { return keys.size(); }
  void fields(auto& f) { f.id(at).ids(keys, limits::kIdsInQuestion); }
};

// Gives outcomes to another owner, which answers after its sync.
struct PutOutcomes {
  static constexpr Kind kKind{154};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kExchangeOutcomes;
  static constexpr bool kChanges = true;
  using Answer = Nothing;
  struct Rows {
    std::vector<KeyOutcomes> by_key{};

    void fields(auto& f) { f.list(by_key, limits::kIdsInQuestion); }
  };
  NodeId at{};
  Bytes rows{};  // The encoded Rows.

  NodeId addressee() const { return at; }
  void fields(auto& f) { f.id(at).payload(rows); }
};

}  // namespace call
}  // namespace headrace
