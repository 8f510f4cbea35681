// Facts about whole workflows, such as a stop, and the calls about whole workflows.
// docs/internals/jobs.md explains the design, and core/call/calls.h what a call type declares.
#pragma once

#include "core/base/text.h"
#include "core/call/workflow/calls.h"
#include "core/call/workflow/step.h"
#include "headrace/limits/messages.h"

namespace headrace {

struct FactKey {
  JobId root{};
  FactKind kind = FactKind::kNone;
  JobId scope{};  // An add, a tenant or a wait key. Zero means every job that has this root.
  std::uint64_t through = 0;  // The fact covers the runs up to this one. See WorkflowLink::run.

  auto operator<=>(const FactKey&) const = default;
  void fields(auto& f) {
    f.id(root).number(kind, static_cast<std::uint64_t>(FactKind::kAccepted));
    f.id(scope).number(through, INT64_MAX);
  }
};

struct WorkflowFact {
  FactKey key{};
  NodeId origin{};          // The owner that has stored the fact first.
  std::uint64_t since = 0;  // No job of the workflow belongs to an earlier run.
  bool everywhere = false;  // Any owner may have jobs, whatever the marks of transfers say.
  std::optional<std::uint64_t> kill_after{};  // In milliseconds.

  void fields(auto& f) {
    f.one(key).id(origin).number(since).flag(everywhere).number_or_nil(kill_after);
  }
};

// What one owner has done about a fact.
struct FactProgress {
  bool is_applied = false;         // To all jobs, of which none is on its way to another owner.
  std::vector<NodeId> partners{};  // The owners with which it may have exchanged such jobs.
  std::string refused_kill{};      // Why one of the jobs cannot be killed.

  void fields(auto& f) {
    f.flag(is_applied).ids(partners, limits::kValueElements);
    f.text(refused_kill, limits::kErrorBytes);
  }
};

namespace call {

// Gives facts to another owner, which answers after its sync.
struct ExchangeFacts {
  static constexpr Kind kKind{157};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kExchangeOutcomes;
  static constexpr bool kChanges = true;
  static constexpr std::size_t kMostFacts = 1'024;
  using Answer = Bytes;  // A Reply.
  struct Reply {
    std::vector<FactProgress> progress{};  // One for each fact of the call.
    std::vector<WorkflowFact> listed{};

    std::size_t items() const { return progress.size(); }
    void fields(auto& f) { f.list(progress, kMostFacts).list(listed, kMostFacts); }
  };
  NodeId at{};
  std::vector<WorkflowFact> facts{};
  std::vector<FactKey> obsolete{};
  std::optional<FactKey> list_after{};  // Asks for a page of the receiver's own facts.

  NodeId addressee() const { return at; }
  std::size_t items() const { return facts.size(); }
  void fields(auto& f) {
    f.id(at).list(facts, kMostFacts).list(obsolete, kMostFacts).maybe(list_after);
  }
};

// Waits until the owners have applied the newest stop of each workflow.
struct ConfirmStops {
  static constexpr Kind kKind{158};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kManage;
  static constexpr bool kChanges = true;
  using Answer = Bytes;  // A Reply.
  struct Reply {
    // The owners that have not confirmed.
    std::vector<NodeId> busy{}, offline{};
    std::string refused_kill{};

    void fields(auto& f) {
      f.ids(busy, limits::kValueElements).ids(offline, limits::kValueElements);
      f.text(refused_kill, limits::kErrorBytes);
    }
  };
  NodeId owner{};
  std::vector<JobId> roots{};
  Millis patience{};
  bool by_tag = false;  // Stores a stop for each of these IDs first.
  std::optional<std::uint64_t> kill_after{};
  // With `by_tag`: the owner answers after its sync, and leaves the jobs to the caller for now.
  bool only_stores = false;

  NodeId addressee() const { return owner; }
  std::string change_text() const {
    return by_tag && !roots.empty() ? "stop the workflow " + roots.front().hex() : "";
  }
  void fields(auto& f) {
    f.id(owner).ids(roots, limits::kChangedJobs).millis(patience).flag(by_tag);
    f.number_or_nil(kill_after).flag(only_stores);
  }
};

// Retries parents, each together with the unsuccessful jobs below it.
struct RetryParents {
  static constexpr Kind kKind{159};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kManage;
  static constexpr bool kChanges = true;
  static constexpr std::size_t kMostParents = 32;
  using Answer = ChangedJobs;
  NodeId owner{};
  std::vector<std::uint64_t> numbers{};
  Millis patience{};    // How long to wait for jobs that are being stopped.
  bool repeat = false;  // An earlier copy of this call may have copied some jobs.

  NodeId addressee() const { return owner; }
  std::string change_text() const { return "retry " + count_of(numbers.size(), "workflow"); }
  void fields(auto& f) {
    f.id(owner).numbers(numbers, kMostParents, UINT64_MAX).millis(patience).flag(repeat);
  }
};

// One step of such a retry. Fails with kTimeout while parts of a job are being stopped.
struct RetryStep {
  static constexpr Kind kKind{160};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kExchangeOutcomes;
  static constexpr bool kChanges = true;
  using Answer = ChangedJobs;
  NodeId at{};
  std::vector<std::uint64_t> numbers{};
  // The run of the copies, which no limit of a queue refuses. With 0 the jobs are only checked.
  std::uint64_t run = 0;
  std::uint64_t room = 0;  // For a check: how many copies must fit into the queue of these jobs.

  NodeId addressee() const { return at; }
  void fields(auto& f) {
    f.id(at).numbers(numbers, limits::kChangedJobs, UINT64_MAX);
    f.number(run, INT64_MAX).number(room);
  }
};

// Counts the jobs of the workflow to which the job `number` belongs.
struct CountWorkflow {
  static constexpr Kind kKind{161};
  static constexpr Server kServer = Server::kOwner;
  using Answer = Bytes;  // A Reply.
  struct Reply {
    std::vector<std::uint64_t> counts{};  // By JobState.
    // The owners that have not answered. For `jobs`, these are the partners as in FactProgress.
    std::vector<NodeId> owners{};
    std::vector<std::string> names{};  // Of the owners that have not answered.
    std::vector<JobId> failing{};      // At most one unfinished job that has a failed attempt.

    void fields(auto& f) {
      f.numbers(counts, static_cast<std::size_t>(kLastJobState) + 1, UINT64_MAX);
      f.ids(owners, limits::kValueElements);
      f.texts(names, limits::kValueElements, limits::kNameBytes);
      f.ids(failing, 1);
    }
  };
  struct Selection {
    JobId root{}, add{};
    std::string tenant{};
    std::uint64_t since = 0;

    void fields(auto& f) { f.id(root).id(add).text(tenant, limits::kNameBytes).number(since); }
  };
  NodeId owner{};
  std::uint64_t number = 0;
  std::optional<Selection> jobs{};  // Between owners: counts these jobs, and only at `owner`.

  Action action() const { return jobs ? Action::kExchangeOutcomes : Action::kGetJob; }
  NodeId addressee() const { return owner; }
  void fields(auto& f) { f.id(owner).number(number).maybe(jobs); }
};

}  // namespace call
}  // namespace headrace
