// Turn: one iteration of the event loop. It gives each input the time, and collects all outputs.
//
// Owned by the code that composes the state machines (core/peer), or by a test. All inputs of a
// turn share one Turn, and their writes form one batch unless that grows large. Each output states
// the commit that it waits for, and the caller of end() enforces that. No function calls back.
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
  // `last` is the number of the commit before this Turn's first commit.
  explicit Turn(const Now& now = {}, CommitNumber last = 0) : Now(now), last_commit_(last) {}
  // Sets the time for the following inputs.
  Turn& at(const Now& now) {
    static_cast<Now&>(*this) = now;
    return *this;
  }

  // Returns this turn's batch, and makes its commit reach at least `level`, which is kOs or kDisk.
  WriteBatch& batch(Level level);
  // Like batch(), for `bytes` that belong together. If they would exceed limits::kCommitBytes, the
  // earlier rows become a commit of their own, and the process may die between the two commits.
  WriteBatch& batch_with_room(Level level, std::size_t bytes);
  CommitNumber commit() const { return last_commit_ + full_.size() + 1; }  // The batch's number.
  // The condition that this turn's batch and all earlier ones have reached `level`. kMemory waits
  // for nothing. Do not keep the value, because in a later turn it would mean that turn's batch.
  After after(Level level) const;

  // A stored row was unreadable or missing. Sets Commit::damage on this turn's commits, and ensures
  // that there is one. A replicated store refuses them, as they could overwrite good copies.
  void found_damage() { damage_ = true; }

  // The condition for revealing what a read has seen, since a batch may be visible before its sync.
  After visible() const { return {.synced = last_synced_}; }

  template <typename What>
  void act(What&& action, const After& after = {}) {
    actions_.emplace_back(after, std::forward<What>(action));
  }
  void send(const NodeId& to, wire::Lane lane, Bytes message, const After& after = {}) {
    act(Send{to, lane, std::move(message)}, after);
  }
  // Runs `continuation` as an input of a later turn, once `after` is met.
  void when(const After& after, Continuation continuation) {
    later_.emplace_back(after, std::move(continuation));
  }
  enum class Sees : std::uint8_t {
    kAll,          // All that this turn and earlier turns have written. The read waits for that.
    kWhatIsThere,  // At least what the finished reads have seen.
  };
  void read(ReadTask task, Sees sees = Sees::kAll) {
    reads_.push_back({awaited(sees), std::move(task), false});
  }
  // Like read(), for background work that no queue depends on. Other reads do not wait for it.
  void search(ReadTask task, Sees sees = Sees::kAll) {
    reads_.push_back({awaited(sees), std::move(task), true});
  }
  void note(LogCode code, std::string text) { act(Note{code, std::move(text)}); }
  void note(Note made) { act(std::move(made)); }
  std::uint64_t next_blob() { return ++last_blob_; }  // Numbers the chunked payloads.

  // For the code that ends the turn.
  struct Output {
    std::vector<Commit> commits;
    std::vector<Read> reads;
    std::vector<std::pair<After, Action>> actions;
    std::vector<std::pair<After, Continuation>> later;
  };
  Output end();
  // Call right after end(), so that the memory of the actions is reused.
  void reuse(Output&& done);

 private:
  // A placeholder for this turn's last commit, until end() knows its number.
  static constexpr CommitNumber kLast = UINT64_MAX;
  static CommitNumber awaited(Sees sees) { return sees == Sees::kAll ? kLast : 0; }

  CommitNumber last_commit_;
  CommitNumber last_synced_ = 0;  // The last commit of Level::kDisk.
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
