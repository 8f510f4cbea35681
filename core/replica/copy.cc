#include "core/replica/copy.h"

#include <algorithm>

#include "core/store/record.h"

namespace headrace::replica {
namespace {

constexpr Millis kRepeatPiecesAfter{1'000};
constexpr std::size_t kMostPieces = 1'024;  // In the window, however small they are.

}  // namespace

CopySender::CopySender(Context& context, Member to, std::uint64_t number)
    : self_(context),
      to_(std::move(to)),
      number_(number),
      replayed_(context.log.applied()),
      progress_at_(context.turn.mono),
      repeat_at_(progress_at_ + kRepeatPiecesAfter) {}

bool CopySender::on_progress(const CopyProgress& progress) {
  const bool possible = progress.copy == number_ && progress.written <= progress.received &&
                        progress.received <= progress_.written + pieces_.size();
  if (!possible) return false;
  if (progress.received <= progress_.received && progress.written <= progress_.written)
    return false;
  for (; progress_.written < progress.written; ++progress_.written) pieces_.pop_front();
  progress_.received = std::max(progress_.received, progress.received);
  sent_ = std::max(sent_, progress_.received);
  progress_at_ = self_.turn.mono;
  repeat_at_ = progress_at_ + kRepeatPiecesAfter;
  return true;
}

void CopySender::pump() {
  // Probes share the lane of the pieces, so an answered probe shows that no piece is in transit.
  const auto probed = self_.probed_at.find(to_.host);
  const bool in_transit = probed != self_.probed_at.end() && probed->second <= sent_at_;
  if (self_.turn.mono >= repeat_at_ && !in_transit) {
    sent_ = progress_.received;
    repeat_at_ = self_.turn.mono + kRepeatPiecesAfter;
  }
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < kMostPieces && bytes < self_.options.window_bytes; ++i) {
    if (i == pieces_.size() && !produce()) return;
    const CopyPiece& piece = pieces_[i];
    bytes += piece.bytes.size();
    if (piece.number < sent_) continue;
    self_.send(to_.host, to_.replica, piece);
    sent_at_ = self_.turn.mono;
    ++sent_;
  }
}

// Cuts the next entry of the copy into pieces. Returns false if there is none at present.
bool CopySender::produce() {
  if (const auto page = std::exchange(pages_->read, std::nullopt)) {
    if (!*page) {
      self_.end_after_failed_read(page->error());
      return false;
    }
    cut(**page);
    return true;
  }
  if (pages_->next) {
    read_page();
    return false;
  }
  const Log& log = self_.log;
  if (!end_) end_ = End{log.applied(), Entry(log.term_at(log.applied()), log.applied_config())};
  if (replayed_ == end_->index) {
    if (std::exchange(all_cut_, true)) return false;
    cut(end_->config, end_->index);
    return true;
  }
  if (reader_.unreadable()) self_.end_after_failed_read(reader_.error());
  const Entry* entry = reader_.at(self_.turn, log, replayed_ + 1, self_.options.page_bytes);
  if (entry == nullptr) return false;
  cut(*entry);
  ++replayed_;
  return true;
}

void CopySender::read_page() {
  if (std::exchange(pages_->reading, true)) return;
  self_.turn.read([weak = std::weak_ptr(pages_), from = pages_->next.value_or(Bytes{}),
                   most = self_.options.page_bytes](const Snapshot& store) -> Continuation {
    WriteBatch rows;
    const auto cursor = store.cursor();
    const auto has_row = [&] {
      return cursor->valid() && !keys::in_space(cursor->key(), keys::Space::kReplica);
    };
    Result<void> intact;
    for (cursor->seek(from); intact && has_row() && rows.bytes() < most; cursor->next()) {
      // The page gets a new checksum, which would hide a damaged row from the receiver.
      intact = record::open(cursor->value()).map([&](const record::Opened&) {
        rows.put(cursor->key(), cursor->value());
      });
    }
    if (intact) intact = cursor->status();
    Pages pages{.next = has_row() ? std::optional(Bytes(cursor->key())) : std::nullopt,
                .read = intact.map([&] { return Entry(0, rows); })};
    return [weak, pages = std::move(pages)](Turn&) {
      if (const auto alive = weak.lock()) *alive = pages;
    };
  });
}

void CopySender::cut(const Entry& entry, Index end) {
  for (BytesView rest = entry.sealed(); !rest.empty();) {
    const BytesView piece = rest.substr(0, self_.options.piece_bytes);
    rest.remove_prefix(piece.size());
    pieces_.push_back({number_, progress_.written + pieces_.size(), Bytes(piece), !rest.empty(),
                       rest.empty() ? end : 0});
  }
}

// A blank replica that turns to another set or generation takes a new ID, and its terms restart.
CopyProgress CopyReceiver::progress() const {
  return term_ == self_.ballot.term && receiver_ == self_.ballot.id ? progress_ : CopyProgress{};
}

bool CopyReceiver::is_active() const {
  return complete_ ||
         (progress().copy != 0 && self_.turn.mono < received_at_ + limits::kReplicaCopyStall);
}

void CopyReceiver::on_piece(const NodeId& from, const Head& head, const CopyPiece& piece) {
  if (piece.number == 0 && piece.copy > progress().copy) {
    term_ = head.term;
    host_ = from;
    sender_ = head.from;
    receiver_ = head.to;
    progress_ = {.copy = piece.copy};
    entry_.clear();
    begun_ = false;
    std::ranges::fill(writes_, 0);
  }
  if (piece.copy == 0 || piece.copy != progress().copy || piece.number != progress_.received)
    return;
  received_at_ = self_.turn.mono;
  entry_ += piece.bytes;
  if (!piece.more) {
    const auto entry = Entry::open(std::exchange(entry_, {}));
    if (!entry) {
      progress_ = {};  // The copy stalls, and the primary begins another one.
      return;
    }
    write(*entry, piece.end);
  }
  ++progress_.received;
  acknowledge();
}

void CopyReceiver::write(const Entry& entry, Index end) {
  CopyWrite next{.first = !std::exchange(begun_, true), .last = end != 0};
  entry.apply(next.batch);
  if (next.last) {
    auto config = entry.config();
    if (!config || entry.term() > self_.ballot.term) return;
    // The log may have caught up after all. It then holds entries that must not be given up.
    if (!self_.is_blank() && self_.log.contains(end, entry.term())) return self_.log.commit(end);
    BallotRow ballot = self_.ballot;
    ballot.place.clear();
    put_row(next.batch, ballot);
    put_row(next.batch, BaseRow{end, entry.term()});
    put_row(next.batch, AppliedRow{end});
    put_row(next.batch, ConfigRow{std::move(*config)});
    complete_ = true;
  }
  writes_.push_back(progress_.received);
  self_.output.copy.push_back(std::move(next));
}

void CopyReceiver::on_written() {
  if (writes_.empty()) return;
  writes_.pop_front();
  if (progress().copy != 0) acknowledge();
}

void CopyReceiver::acknowledge() {
  progress_.written = writes_.empty() ? progress_.received : writes_.front();
  self_.send(host_, sender_, progress_);
}

}  // namespace headrace::replica
