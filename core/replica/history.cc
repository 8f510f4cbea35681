#include "core/replica/history.h"

namespace headrace::replica {
namespace {

std::uint32_t id_of_term(const Log& log, Term term) {
  const auto& terms = log.config().terms;
  const auto at = std::ranges::find(terms, term, &TermStart::term);
  return at != terms.end() ? at->id : 0;
}

bool lacks_committed_entry(const Log& log, const Position& other) {
  if (!log.contains(other.committed, other.term)) return true;
  const TermStart* start = nullptr;
  for (const TermStart& one : log.config().terms) {
    if (one.index <= other.committed) start = &one;
  }
  if (start == nullptr) return false;
  // Without an ID, the term may be one that a primary of release 0.3 has led after `start`.
  if (other.term_id == 0) return other.term < start->term;
  return other.term != start->term || other.term_id != start->id;
}

}  // namespace

Position position_of(const Log& log) {
  const Term term = log.term_at(log.committed());
  return {log.committed(), term, id_of_term(log, term), log.last_term(),
          id_of_term(log, log.last_term())};
}

bool has_diverged(const Log& log, const Position& other, bool is_complete) {
  const auto own_id = id_of_term(log, other.last_term);
  if (own_id != 0 && other.last_term_id != 0 && own_id != other.last_term_id) return true;
  return (is_complete || other.committed <= log.committed()) && lacks_committed_entry(log, other);
}

Config with_new_term(const Log& log, Term term, std::uint32_t id) {
  Config config = log.config();
  if (config.terms.size() == kRememberedTerms) config.terms.erase(config.terms.begin());
  config.terms.push_back({term, log.last() + 1, id});
  return config;
}

}  // namespace headrace::replica
