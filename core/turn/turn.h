// Turn: what each input of a state machine is handed: the time, and everything that goes out.
//
// Owned by who composes the machines (core/peer), or by a test; one for all inputs of a turn. What they
// change is one batch, unless that grows large. Whatever goes out says what it waits for; who ends the turn sees to it. None of its
// functions calls back.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/store/batch.h"
#include "core/turn/actions.h"
#include "core/turn/after.h"
#include "core/wire/frame.h"
#include "headrace/bytes.h"
#include "headrace/ids.h"
#include "headrace/job.h"
#include "headrace/time.h"

namespace headrace {

class Turn final : public Now {
 public:
  // `last`: the commit before the first one.
  explicit Turn(const Now& now = {}, CommitNumber last = 0) : Now(now), last_commit_(last) {}
  // The time of the inputs that come next.
  Turn& at(const Now& now) {
    static_cast<Now&>(*this) = now;
    return *this;
  }

  // This turn's batch; asking for it makes its commit reach at least `level`: kOs or kDisk.
  WriteBatch& batch(Level level);
  // Likewise, for `bytes` that belong together. If they would take it beyond limits::kCommitBytes, what it
  // holds becomes a commit of its own, after which the process may end.
  WriteBatch& batch_with_room(Level level, std::size_t bytes);
  CommitNumber commit() const { return last_commit_ + full_.size() + 1; }  // that the batch will be
  // That this turn's batch, and each one before, has reached `level`; nothing for kMemory. Not to be kept for
  // a later turn, whose batch it would mean.
  After after(Level level) const;

  // A stored row was unreadable or missing. Sets Commit::damage on this turn's commits, of which there is at
  // least one. A replicated store refuses them, because they could overwrite the good copies of the row.
  void found_damage() { damage_ = true; }

  // What a read has seen: a batch may be visible before it is synced.
  After visible() const { return {.synced = last_synced_}; }

  template <typename What>
  void act(What&& action, const After& after = {}) {
    actions_.emplace_back(after, std::forward<What>(action));
  }
  void send(const NodeId& to, wire::Lane lane, Bytes message, const After& after = {}) {
    act(Send{to, lane, std::move(message)}, after);
  }
  // An input of a later turn.
  void when(const After& after, Continuation continuation) {
    later_.emplace_back(after, std::move(continuation));
  }
  enum class Sees : std::uint8_t {
    kAll,          // that earlier turns and this one have written: it waits for their commits
    kWhatIsThere,  // no less than reads that have ended
  };
  void read(ReadTask task, Sees sees = Sees::kAll) {
    reads_.push_back({awaited(sees), std::move(task), false});
  }
  // Likewise, for what no queue needs to go on: other reads don't wait for it.
  void search(ReadTask task, Sees sees = Sees::kAll) {
    reads_.push_back({awaited(sees), std::move(task), true});
  }
  void note(LogCode code, std::string text) { act(Note{code, std::move(text)}); }
  void note(Note made) { act(std::move(made)); }
  std::uint64_t next_blob() { return ++last_blob_; }  // numbers of what goes in pieces

  // For who ends the turn.
  struct Output {
    std::vector<Commit> commits;
    std::vector<Read> reads;
    std::vector<std::pair<After, Action>> actions;
    std::vector<std::pair<After, Continuation>> later;
  };
  Output end();
  // Right after: the memory of its actions serves again.
  void reuse(Output&& done);

 private:
  static constexpr CommitNumber kLast =
      UINT64_MAX;  // of this turn, until its end tells which that is
  static CommitNumber awaited(Sees sees) { return sees == Sees::kAll ? kLast : 0; }

  CommitNumber last_commit_;
  CommitNumber last_synced_ = 0;  // the last one of level disk
  std::vector<WriteBatch> full_;
  WriteBatch batch_;
  Level level_ = Level::kOs;
  bool damage_ = false;
  std::vector<Read> reads_;
  std::vector<std::pair<After, Action>> actions_;
  std::vector<std::pair<After, Continuation>> later_;
  std::uint64_t last_blob_ = 0;
};

}  // namespace headrace
