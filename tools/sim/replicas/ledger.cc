#include "tools/sim/replicas/ledger.h"

#include "tools/sim/replicas/stage.h"

namespace headrace::sim::raft {
namespace {

// The digest of a store is the sum over its rows.
std::uint64_t digest_of(BytesView key, BytesView value) {
  Trace hash(nullptr);
  hash.mix(key);
  hash.mix(value);
  return hash.hash();
}

std::uint64_t digest_of(const Rows& rows) {
  std::uint64_t sum = 0;
  for (const auto& [key, value] : rows) sum += digest_of(key, value);
  return sum;
}

Index applied_in(const Snapshot& store) {
  return replica::get_row<replica::AppliedRow>(store).value().index;
}

}  // namespace

Rows shared_rows(const Snapshot& store) {
  Rows rows;
  const auto cursor = store.cursor();
  for (cursor->seek({}); cursor->valid(); cursor->next()) {
    if (!keys::in_space(cursor->key(), keys::Space::kReplica))
      rows.emplace(cursor->key(), cursor->value());
  }
  return rows;
}

Ledger::Ledger(replica::Config config, Rows rows)
    : history_{{.digest = digest_of(rows)}}, config_(std::move(config)), rows_(std::move(rows)) {}

void Ledger::on_open(const replica::Context& self) {
  if (forked_) return;
  const Promises& made = promises_[self.ballot.id];
  const Term term = self.ballot.term;
  require(term > made.vote_term || (term == made.vote_term && self.ballot.vote == made.vote) ||
              made.vote.is_zero(),
          "A replica remembers its vote.");
  require(term > made.log_term || (term == made.log_term && self.log.last() >= made.index),
          "A replica keeps the entries that it has acknowledged.");
}

void Ledger::on_write(const WriteBatch& batch) {
  if (forked_) return;
  const auto put = [this](BytesView key, BytesView value) {
    if (!key.starts_with(replica::local_key('l').view())) return;
    const auto index = load_big_endian<Index>(key.data() + key.size() - sizeof(Index));
    auto entry = replica::Entry::open(Bytes(value));
    require(entry.has_value(), "A replica writes only intact entries.");
    const auto known = entries_.try_emplace({index, entry->term()}, *entry).first;
    require(known->second.sealed() == value, "Entries with the same index and term are equal.");
  };
  batch.each(put, [](BytesView /*key*/) {});
}

void Ledger::on_vote(const replica::ReplicaId& voter, Term term,
                     const replica::ReplicaId& candidate) {
  Promises& made = promises_[voter];
  require(term != made.vote_term || made.vote == candidate, "A replica votes once in a term.");
  if (term < made.vote_term) return;
  made.vote_term = term;
  made.vote = candidate;
}

void Ledger::on_send(const replica::Message& message) {
  if (forked_) return;
  const replica::Head& head = message.head;
  if (const auto* vote = std::get_if<replica::VoteReply>(&message.body)) {
    if (vote->granted && !vote->pre_vote) on_vote(head.from, head.term, head.to);
  } else if (const auto* request = std::get_if<replica::VoteRequest>(&message.body)) {
    if (request->why != replica::VoteRequest::Why::kPreVote)
      on_vote(head.from, head.term, head.from);
  } else if (std::holds_alternative<replica::Heartbeat>(message.body)) {
    on_vote(head.from, head.term, head.from);
  } else if (const auto* reply = std::get_if<replica::AppendReply>(&message.body)) {
    Promises& made = promises_[head.from];
    if (!reply->accepted || head.term < made.log_term) return;
    made.index = head.term > made.log_term ? reply->index : std::max(made.index, reply->index);
    made.log_term = head.term;
  }
}

void Ledger::on_turn(const replica::Replica& replica, Index seen) {
  if (forked_) return;
  const replica::Context& self = replica.context();
  const replica::Log& log = self.log;
  const Term term = self.ballot.term;
  for (Index index = std::max(seen + 1, log.base()); index <= log.committed(); ++index) {
    if (index == committed() + 1) commit(log.term_at(index), term);
    require(index <= committed() && history_[index].term == log.term_at(index),
            "A committed entry never changes.");
  }
  if (!replica.is_primary()) return;
  const auto [known, is_new] = primaries_.try_emplace(term, self.options.host);
  require(known->second == self.options.host, "A term has at most one primary.");
  if (!is_new) return;
  Index index = committed();
  while (history_[index].known_in > term) --index;
  require(log.contains(index, history_[index].term), "A new primary has every committed entry.");
}

void Ledger::commit(Term term, Term known_in) {
  const auto found = entries_.find({committed() + 1, term});
  require(found != entries_.end(), "A committed entry has been written.");
  if (auto config = found->second.config()) config_ = std::move(*config);
  std::uint64_t digest = history_.back().digest;
  const auto erase = [&](BytesView key) {
    const auto row = rows_.find(key);
    if (row == rows_.end()) return;
    digest -= digest_of(key, row->second);
    rows_.erase(row);
  };
  const auto put = [&](BytesView key, BytesView value) {
    erase(key);
    rows_.emplace(key, value);
    digest += digest_of(key, value);
  };
  WriteBatch batch;
  found->second.apply(batch);
  batch.each(put, erase);
  history_.push_back({term, known_in, digest});
}

void Ledger::on_lease(Term term, const Snapshot& store) {
  if (forked_) return;
  require(term > lease_term_, "Each lease has a higher term than all earlier leases.");
  lease_term_ = term;
  require(applied_in(store) >= acknowledged_,
          "The store of a lease holder has everything that has been acknowledged.");
  check_store(store);
}

void Ledger::on_acknowledged(Index index, Term term, const WriteBatch& rows) {
  if (forked_) return;
  require(index <= committed() && history_[index].term == term &&
              entries_.at({index, term}).sealed() == replica::Entry(term, rows).sealed(),
          "An acknowledged proposal is committed.");
  acknowledged_ = std::max(acknowledged_, index);
}

void Ledger::check_store(const Snapshot& store) const {
  if (forked_) return;
  const Index applied = applied_in(store);
  require(applied <= committed() && history_[applied].digest == digest_of(shared_rows(store)),
          "A store holds exactly the rows of the entries that it has applied.");
}

Index Ledger::last_acknowledged_in(const replica::Log& log) const {
  Index index = std::min(log.last(), acknowledged_);
  while (index > 0 && !(history_[index].known_in == history_[index].term &&
                        log.contains(index, history_[index].term)))
    --index;
  return index;
}

void Ledger::check_recovered(const Snapshot& store, replica::BaseRow last) const {
  if (last.index > committed() || history_[last.index].term != last.term) return;
  require(history_[last.index].digest == digest_of(shared_rows(store)),
          "A recovery keeps every entry of the surviving replica.");
}

}  // namespace headrace::sim::raft
