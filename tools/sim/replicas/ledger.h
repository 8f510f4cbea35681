// Ledger: what the replicas of one generation of a set have written, promised and committed.
// Each function throws a Violation if its input contradicts an earlier input.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "core/replica/replica.h"

namespace headrace::sim::raft {

using replica::Index;
using replica::Term;
using Rows = std::map<Bytes, Bytes, std::less<>>;

// The rows outside the replica's own key space.
Rows shared_rows(const Snapshot& store);

class Ledger final {
 public:
  Ledger(replica::Config config, Rows rows);

  void on_open(const replica::Context& self);
  void on_write(const WriteBatch& batch);
  void on_send(const replica::Message& message);
  // `seen` is the committed index of the replica's previous turn.
  void on_turn(const replica::Replica& replica, Index seen);
  // A lease begins. `store` is what the set's node would read.
  void on_lease(Term term, const Snapshot& store);
  void on_acknowledged(Index index, Term term, const WriteBatch& rows);
  void check_store(const Snapshot& store) const;
  // `store` has been recovered from a log that ended with that entry.
  void check_recovered(const Snapshot& store, replica::BaseRow last) const;

  // The last entry of this log that has been acknowledged in the term in which it was proposed.
  Index last_acknowledged_in(const replica::Log& log) const;

  // A replica that was rolled back is about to vote. Raft promises nothing then, so the checks end.
  void fork() { forked_ = true; }
  bool has_forked() const { return forked_; }

  Index committed() const { return history_.size() - 1; }
  const replica::Config& config() const { return config_; }  // The last committed one.
  const Rows& rows() const { return rows_; }

 private:
  struct Committed {
    Term term = 0;
    Term known_in = 0;         // The term of the first replica that knew it to be committed.
    std::uint64_t digest = 0;  // The hash of all rows after this entry.
  };
  struct Promises {
    Term vote_term = 0;
    replica::ReplicaId vote{};
    Term log_term = 0;  // In this term, the replica has acknowledged the entries up to `index`.
    Index index = 0;
  };

  void commit(Term term, Term known_in);
  void on_vote(const replica::ReplicaId& voter, Term term, const replica::ReplicaId& candidate);

  std::map<std::pair<Index, Term>, replica::Entry> entries_;
  std::vector<Committed> history_;  // By index.
  replica::Config config_;
  Rows rows_;
  std::map<Term, NodeId> primaries_;
  std::map<replica::ReplicaId, Promises> promises_;
  Term lease_term_ = 0;
  Index acknowledged_ = 0;
  bool forked_ = false;
};

}  // namespace headrace::sim::raft
