// Line: the DEAD and SENT rows, which have left the queue but are still stored.
#include "core/call/event_row.h"
#include "core/outbox/line.h"
#include "core/store/quarantine.h"

namespace headrace::outbox {

void Line::shelve(Turn& turn, RowState as, BytesView row) {
  ArchivedRow shelved{head_.done + 1, lines_.time(turn.mono), head_.front.attempts,
                      head_.front.error, Bytes(row)};
  put_row(turn.batch_with_room(Level::kOs, row.size()), name_.key(shelf_of(as), shelved.number),
          shelved);
  ++(as == RowState::kDead ? head_.counts.dead : head_.counts.kept);
}

void Line::part_with_dead(Turn& turn, Number number) {
  auto& count = change(turn, Level::kDisk).counts.dead;
  count -= std::min<std::uint64_t>(count, 1);
  lines_.closing_.erase(name_.key(LineName::Part::kDead, number));
}

void Line::adopt_dead(Turn& turn, ArchivedRow row) {
  Head& mine = change(turn, Level::kDisk);
  ++mine.counts.dead;
  row.stamp = lines_.time(turn.mono);
  put_row(lines_.closing_, name_.key(LineName::Part::kDead, kAdoptedRows + ++mine.stream.adopted),
          row);
}

void Line::look(Turn& turn, RowState state, Number after,
                std::function<void(Turn&, Result<Page>)> seen) {
  const bool waits = state == RowState::kPending;
  after = std::max(after, waits                      ? head_.tail - pending()
                          : state == RowState::kSent ? head_.purged
                                                     : 0);
  Number last = waits ? written_ : head_.done;
  if (state == RowState::kDead && head_.stream.adopted > 0)
    last = kAdoptedRows + head_.stream.adopted;
  turn.search([name = name_, state, after, last, seen = std::move(seen)](const Snapshot& store) {
    auto page = std::make_shared<Result<Page>>(read_page(store, name, state, after, last));
    return [seen, page](Turn& later) { seen(later, std::move(*page)); };
  });
}

void Line::retry(Turn& turn, const std::optional<EventId>& only, Counted done, std::uint64_t most) {
  begin(turn, {Sweep::How::kRetry, only, std::move(done), 0, head_.done, most});
}

void Line::discard(Turn& turn, const std::optional<EventId>& only, Counted done,
                   std::uint64_t most) {
  begin(turn, {Sweep::How::kDiscard, only, std::move(done), 0, head_.done, most});
}

void Line::purge(Turn& turn, Counted done) {
  begin(turn, {Sweep::How::kPurge, {}, std::move(done), 0, head_.done});
}

void Line::purge_in_time(Turn& turn) {
  if (head_.counts.kept == 0) return;
  if (turn.mono >= purge_at_) {
    purge_at_ = turn.mono + std::chrono::minutes{1};
    if (sweeps_.empty()) purge(turn, [](Turn&, const Result<std::uint64_t>&) {});
  }
  wake_at(purge_at_);
}

void Line::begin(Turn& turn, Sweep sweep) {
  sweeps_.push_back(std::move(sweep));
  if (sweeps_.size() == 1) sweep_on(turn);
}

void Line::sweep_on(Turn& turn) {
  const auto state = sweeps_.front().how == Sweep::How::kPurge ? RowState::kSent : RowState::kDead;
  look(turn, state, sweeps_.front().after, [this](Turn& later, Result<Page> page) {
    Sweep& sweep = sweeps_.front();
    const auto one = [&](ArchivedRow& row) { return sweep_one(later, sweep, row); };
    if (page && std::ranges::all_of(page->rows, one) && page->next != 0) {
      sweep.after = page->next;
      return sweep_on(later);
    }
    const Sweep over = std::move(sweep);
    sweeps_.pop_front();
    if (!sweeps_.empty()) sweep_on(later);
    over.done(later, page.map([&](const Page&) { return over.count; }));
  });
}

// Returns false if the sweep ends at this row.
bool Line::sweep_one(Turn& turn, Sweep& sweep, ArchivedRow& row) {
  const bool purges = sweep.how == Sweep::How::kPurge;
  if (row.number > sweep.last && row.number <= kAdoptedRows) return head_.stream.adopted > 0;
  if (!purges && row.number <= held_dead_) return true;
  if (purges && head_.replay.runs() && row.number > head_.replay.after) return false;
  if ((sweep.most > 0 && sweep.count == sweep.most) ||
      (purges && row.stamp >= lines_.time(turn.mono) - options_.keep_sent))
    return false;
  if (sweep.only && (row.damaged || EventRow::id_of(row.row) != sweep.only)) return true;
  const auto key = name_.key(purges ? LineName::Part::kSent : LineName::Part::kDead, row.number);
  Head::Counts& counts = change(turn, Level::kDisk).counts;
  auto& count = purges ? counts.kept : counts.dead;
  count -= std::min<std::uint64_t>(count, 1);
  if (purges) head_.purged = row.number;
  if (row.damaged) {
    quarantine(lines_.closing_, key, row.row, "a row of " + label_ + " is damaged");
    ++counts.dropped;
    ++counts.unreadable;
    return true;
  }
  lines_.closing_.erase(key);
  ++sweep.count;
  if (sweep.how == Sweep::How::kRetry) {
    EventRow::set(row.row, EventRow::kAgain);
    append(turn, row.row);
  }
  return true;
}

}  // namespace headrace::outbox
