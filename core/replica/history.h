// Finds out whether two replicas have different histories, which Raft alone never causes. They can
// differ after a host's files have been rolled back, so that the host has voted twice or has
// denied entries. Config::terms outlives the log, so the check also works for trimmed entries.
#pragma once

#include "core/replica/log.h"

namespace headrace::replica {

// What a replica reports about its log. An ID is that of the term's TermStart, or 0 if unknown.
struct Position {
  Index committed = 0;
  Term term = 0;  // Of the entry at `committed`.
  std::uint32_t term_id = 0;
  Term last_term = 0;
  std::uint32_t last_term_id = 0;

  void fields(auto& f) {
    f.number(committed, kHighestNumber).number(term, kHighestNumber).number(term_id);
    f.number(last_term, kHighestNumber).number(last_term_id);
  }
};

Position position_of(const Log& log);

// Whether the replica at `other` has committed a different entry than `log`, or had a different
// primary in the same term. `is_complete`: `log` is a primary's, so it has all committed entries.
bool has_diverged(const Log& log, const Position& other, bool is_complete);

// The Config with which a primary begins its term.
Config with_new_term(const Log& log, Term term, std::uint32_t id);

}  // namespace headrace::replica
