#include "core/replica/backup.h"

#include <algorithm>

namespace headrace::replica {

void Backup::on_heartbeat(const NodeId& from, const Head& head, const Heartbeat& heartbeat) {
  Log& log = self_.log;
  if (!self_.is_blank()) {
    const bool differs =
        heartbeat.match_term != 0 && !log.contains(heartbeat.match, heartbeat.match_term);
    if (heartbeat.match > log.last() || differs)
      return self_.end(Ending::Why::kDamaged, "it has lost entries that it had acknowledged");
    log.commit(std::min(heartbeat.committed, heartbeat.match));
    log.trim(self_.turn.batch(Level::kOs), heartbeat.trim);
    self_.announced = {self_.turn.mono, heartbeat.committed, head.term};
  }
  answer(from, head, heartbeat);
}

bool Backup::has_diverged_from(const Heartbeat& heartbeat) const {
  return !self_.is_blank() && has_diverged(self_.log, heartbeat.position, false);
}

void Backup::answer(const NodeId& from, const Head& head, const Heartbeat& heartbeat) {
  // The answer to a heartbeat of another term must not extend a lease.
  const Nanos sent = head.term == self_.ballot.term ? heartbeat.sent : Nanos::min();
  Condition condition = self_.condition();
  condition.diverged = has_diverged_from(heartbeat);
  self_.send(from, head.from,
             HeartbeatReply{.addressed = head.to,
                            .sent = sent,
                            .blank = self_.is_blank(),
                            .room = self_.room,
                            .applied = self_.log.applied(),
                            .copy = copy_.progress(),
                            .condition = std::move(condition)});
}

// How much has arrived of the entry after `index`.
std::uint64_t Backup::bytes_after(Index index) const {
  const bool fits = partial_.term == self_.ballot.term && partial_.index == index + 1;
  return fits ? partial_.bytes.size() : 0;
}

void Backup::on_append(const NodeId& from, const Head& head, Append append) {
  if (self_.is_blank()) return;
  Log& log = self_.log;
  const auto refuse = [&](Index back_to) {
    self_.send(from, head.from,
               AppendReply{append.serial, false, append.previous, back_to, bytes_after(back_to)});
  };
  if (append.previous > log.last()) return refuse(log.last());
  if (!log.contains(append.previous, append.previous_term)) return refuse(log.committed());
  if (append.offset != 0 && append.offset != bytes_after(append.previous))
    return refuse(append.previous);

  if (append.offset != 0 && !append.entries.empty()) {
    partial_.bytes += append.entries.front();
    append.entries.front() = std::exchange(partial_, {}).bytes;
  }
  if (append.more && !append.entries.empty()) {
    partial_ = {head.term, append.previous + append.entries.size(),
                std::move(append.entries.back())};
    append.entries.pop_back();
  }
  Index index = append.previous;
  for (Bytes& sealed : append.entries) {
    if (!store(index + 1, std::move(sealed))) return refuse(index);
    ++index;
  }
  log.commit(std::min(append.committed, index));
  self_.promise(from, head.from, AppendReply{append.serial, true, append.previous, index});
}

// Returns false if the entry has been damaged on its way, or if no primary could have sent it.
bool Backup::store(Index index, Bytes sealed) {
  Log& log = self_.log;
  auto entry = Entry::open(std::move(sealed));
  if (!entry || entry->term() == 0 || entry->term() > self_.ballot.term) return false;
  if (index <= log.base() || log.term_at(index) == entry->term()) return true;
  if (index <= log.committed() || entry->term() < log.term_at(index - 1)) return false;
  WriteBatch& batch = self_.turn.batch(Level::kDisk);
  log.truncate(batch, index);
  log.append(batch, std::move(*entry));
  return true;
}

}  // namespace headrace::replica
