// Context: the state that the parts of one Replica share.
#pragma once

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/check.h"
#include "core/base/random.h"
#include "core/base/reason.h"
#include "core/replica/log.h"
#include "core/replica/messages.h"
#include "core/replica/options.h"

namespace headrace::replica {

// For a message or a view.
inline std::uint64_t whole_millis(Nanos span) {
  return static_cast<std::uint64_t>(std::clamp<Nanos::rep>(span / Millis{1}, 0, UINT32_MAX));
}

struct Context {
  explicit Context(Options given)
      : options(std::move(given)), random(options.seed), clocks(options.host) {}

  // A blank replica has no store and no log. It never votes, and waits for a copy.
  bool is_blank() const { return blank.has_value(); }
  const Config& config() const { return blank ? *blank : log.config(); }
  bool is_voter() const { return !blank && config().is_voter(options.host, ballot.id); }
  bool is_sole_voter() const { return is_voter() && config().voters() == 1; }
  // A primary may hold a lease that rests on this replica.
  bool hears_primary() const { return turn.mono < heard_at + limits::kReplicaSilence; }

  ClockReading read_clock() const { return clocks.read(turn, config()); }
  bool has_wrong_clock(const NodeId& host) const { return clocks.is_wrong(turn, config(), host); }
  Nanos disk_wait() const { return writing_since == kNever ? Nanos{} : turn.mono - writing_since; }
  Condition condition() const {
    return {position_of(log), false, read_clock(), whole_millis(disk_wait()), unreached, damaged};
  }
  call::ReplicaView::Host describe() const {
    return {.id = options.host,
            .in_touch = !is_blank(),
            .full = !room,
            .disk_wait_millis = whole_millis(disk_wait()),
            .unreached = unreached,
            .damaged = damaged};
  }

  void save_ballot() {
    if (!blank) put_row(turn.batch(Level::kDisk), ballot);
  }
  void enter_term(Term term, const ReplicaId& vote = {}) {
    HEADRACE_CHECK(term > ballot.term);
    ballot.term = term;
    ballot.vote = vote;
    primary = {};
    save_ballot();
  }

  Send message_to(const NodeId& host, const ReplicaId& to, Body body) const {
    const auto lane = lane_of(body);
    const Head head{config().set, config().generation, ballot.term, ballot.id, to};
    return {host, lane, encode({head, std::move(body)})};
  }
  void send(const NodeId& host, const ReplicaId& to, Body body) {
    output.sends.push_back(message_to(host, to, std::move(body)));
  }
  // Defers the message until the present ballot and log are synced. `promises` holds such messages.
  void promise(const NodeId& host, const ReplicaId& to, Body body) {
    promises.push_back(message_to(host, to, std::move(body)));
  }
  void note(LogCode code, const std::string& text) {
    output.notes.push_back({code, "replica set " + config().name + ": " + text});
  }
  void end(Ending::Why why, std::string text) {
    if (!ending) ending = Ending{why, std::move(text)};
  }
  void end_after_failed_read(const Error& error) {
    end(error.reason == Reason::kNoDescriptors ? Ending::Why::kReadFailed : Ending::Why::kDamaged,
        error.message);
  }

  Options options;
  Random random;
  Clocks clocks;
  Turn turn;
  BallotRow ballot;
  Log log;
  std::optional<Config> blank;  // What a blank replica knows of its set, which may be nothing.

  NodeId primary;       // Of this term, if known.
  MonoTime heard_at{};  // The last message from a primary, or else this replica's start.
  bool room = true;
  bool node_is_open = false;        // The set's node runs at this host.
  std::vector<NodeId> unreached;    // The members that do not answer probes.
  MonoTime writing_since = kNever;  // When the oldest unfinished write began.
  // For each member, when its last answered probe was sent, or else its first probe.
  std::map<NodeId, MonoTime> probed_at;
  // The last number given to an Append or a copy. All followers share the series: a re-added member
  // has a new FollowerProgress, and must not take a new copy for the rest of an old one.
  std::uint64_t serial = 0;
  // What has reached the disk. The synced index counts only in the term of that entry.
  BaseRow synced;
  Term synced_term = 0;  // Of the ballot.
  Index readable = 0;    // The highest applied index that a snapshot shows.

  bool damaged = false;                  // Its files have damage, but it can still vote.
  MonoTime intact_at = MonoTime::min();  // When the last verification that found nothing began.
  CommitPoint announced;                 // By the last heartbeat.

  Output output;
  std::vector<Send> promises;  // The deferred messages of this turn.
  std::optional<Ending> ending;
};

}  // namespace headrace::replica
