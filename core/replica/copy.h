// A copy gives a new or lagging replica the primary's rows, while work goes on.
//
// The sender reads the rows in pages, each from another snapshot. It then sends the entries that
// were applied meanwhile. Entries put and erase whole rows, so the result is exactly the store as
// of the last of these entries. The receiver writes everything to a new store, and keeps its old
// store, term and vote in use until the new store is complete. A row with a wrong checksum is never
// sent, but ends the sender's replica as damaged.
#pragma once

#include <deque>
#include <memory>
#include <optional>

#include "core/replica/context.h"

namespace headrace::replica {

class CopySender final {
 public:
  CopySender(Context& context, Member to, std::uint64_t number);

  // Returns whether the receiver has made progress.
  bool on_progress(const CopyProgress& progress);
  // Reads and sends as much as the window allows.
  void pump();

  // The copy needs the entries after this one.
  Index needs() const { return replayed_; }
  // The applied index that the receiver has when the copy is complete.
  bool is_complete_at(Index applied) const { return end_ && applied >= end_->index; }
  MonoTime progress_at() const { return progress_at_; }

 private:
  struct Pages {
    std::optional<Bytes> next = Bytes{};  // The key of the next page. Nothing after the last one.
    bool reading = false;
    std::optional<Result<Entry>> read{};
  };
  struct End {
    Index index = 0;
    Entry config{};  // With the term of the entry at `index`.
  };

  bool produce();
  void read_page();
  void cut(const Entry& entry, Index end = 0);

  Context& self_;
  const Member to_;
  const std::uint64_t number_;
  std::shared_ptr<Pages> pages_ = std::make_shared<Pages>();
  LogReader reader_;
  Index replayed_;
  std::optional<End> end_;  // Known once the last page is read.
  bool all_cut_ = false;

  std::deque<CopyPiece> pieces_;  // From progress_.written on.
  std::uint64_t sent_ = 0;
  CopyProgress progress_;
  MonoTime progress_at_, repeat_at_, sent_at_{};
};

class CopyReceiver final {
 public:
  explicit CopyReceiver(Context& context) : self_(context) {}

  void on_piece(const NodeId& from, const Head& head, const CopyPiece& piece);
  void on_written();
  // The progress of a copy from the primary of this term.
  CopyProgress progress() const;
  bool is_active() const;
  // The last write has been handed out. The new store has the present term and vote, so this
  // replica must do nothing more.
  bool is_complete() const { return complete_; }

 private:
  void write(const Entry& entry, Index end);
  void acknowledge();

  Context& self_;
  Term term_ = 0;
  NodeId host_;
  ReplicaId sender_, receiver_;
  CopyProgress progress_;
  MonoTime received_at_ = MonoTime::min();
  Bytes entry_;  // As much as has arrived.
  bool begun_ = false, complete_ = false;
  // For each write in progress, the count of pieces before it. Writes of earlier copies have 0.
  std::deque<std::uint64_t> writes_;
};

}  // namespace headrace::replica
