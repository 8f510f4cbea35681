#include "core/replica/log.h"

#include <algorithm>

#include "core/base/check.h"

namespace headrace::replica {
namespace {

constexpr std::uint64_t kEntryAllowance = 256;
constexpr Index kTrimmedAtOnce = 20'000;

// Returns nothing unless the cursor is at that entry, and the entry is intact.
std::optional<Entry> entry_at(const Cursor& cursor, Index index) {
  if (!cursor.valid() || cursor.key() != entry_key(index).view()) return {};
  return Entry::open(Bytes(cursor.value()));
}

}  // namespace

Result<void> Log::open(const Snapshot& store) {
  const auto base = get_row<BaseRow>(store);
  if (!base) return fail(base.error());
  const auto applied = get_row<AppliedRow>(store);
  if (!applied) return fail(applied.error());
  auto config = get_row<ConfigRow>(store);
  if (!config) return fail(config.error());
  base_ = *base;
  evicted_ = base_.index;
  applied_ = committed_ = applied->index;
  config_ = std::move(config->config);

  const auto cursor = store.cursor();
  for (cursor->seek(entry_key(last() + 1)); cursor->valid(); cursor->next()) {
    auto entry = entry_at(*cursor, last() + 1);
    if (!entry) break;
    push(std::move(*entry));
    evict(last());
  }
  if (auto status = cursor->status(); !status) return status;
  if (cursor->valid() || applied_ > last() || applied_ < base_.index) {
    return fail(Code::kStore, "entry " + std::to_string(last() + 1) +
                                  " of the replica's log is missing or damaged");
  }
  return {};
}

Term Log::term_at(Index index) const {
  if (index < base() || index > last()) return 0;
  return index == base() ? base_.term : slot(index).term;
}

const Entry* Log::cached(Index index) const {
  return index > evicted_ && index <= last() ? &slot(index).entry : nullptr;
}

std::uint64_t Log::end_at(Index index) const {
  return index <= base() || slots_.empty() ? base_end_ : slot(std::min(index, last())).end;
}

std::uint64_t Log::bytes_after(Index index) const { return end_at(last()) - end_at(index); }

Index Log::index_keeping(std::uint64_t bytes) const {
  if (bytes_after(base()) <= bytes) return base();
  const auto at = std::ranges::lower_bound(slots_, end_at(last()) - bytes, {}, &Slot::end);
  return base() + static_cast<Index>(at - slots_.begin()) + 1;
}

void Log::push(Entry entry) {
  if (auto config = last() >= applied_ ? entry.config() : std::nullopt)
    pending_.emplace_back(last() + 1, std::move(*config));
  const auto end = end_at(last()) + entry.sealed().size() + kEntryAllowance;
  const Term term = entry.term();
  slots_.push_back({term, end, std::move(entry)});
}

void Log::append(WriteBatch& batch, Entry entry) {
  HEADRACE_CHECK(entry.term() >= last_term());
  batch.put(entry_key(last() + 1), entry.sealed());
  push(std::move(entry));
}

void Log::truncate(WriteBatch& batch, Index first) {
  HEADRACE_CHECK(first > committed_);
  for (; last() >= first; slots_.pop_back()) batch.erase(entry_key(last()));
  while (!pending_.empty() && pending_.back().first >= first) pending_.pop_back();
}

void Log::apply(WriteBatch& batch) {
  if (applied_ == committed_) return;
  while (applied_ < committed_) slot(++applied_).entry.apply(batch);
  for (; !pending_.empty() && pending_.front().first <= applied_; pending_.pop_front()) {
    config_ = std::move(pending_.front().second);
    put_row(batch, ConfigRow{config_});
  }
  put_row(batch, AppliedRow{applied_});
}

void Log::trim(WriteBatch& batch, Index index) {
  index = std::min({index, applied_, base() + kTrimmedAtOnce});
  if (index <= base()) return;
  for (; base() < index; slots_.pop_front()) {
    base_ = {base() + 1, slots_.front().term};
    base_end_ = slots_.front().end;
    batch.erase(entry_key(base()));
  }
  evicted_ = std::max(evicted_, base());
  put_row(batch, base_);
}

void Log::evict(Index index) {
  for (; evicted_ < std::min({index, applied_, last()}); ++evicted_)
    slots_[evicted_ - base()].entry = {};
}

const Entry* LogReader::at(Turn& turn, const Log& log, Index index, std::size_t read_ahead) {
  State& state = *state_;
  for (; !state.entries.empty() && state.first != index; ++state.first) state.entries.pop_front();
  if (!state.entries.empty()) return &state.entries.front();
  if (const Entry* entry = log.cached(index)) return entry;
  if (std::exchange(state.reading, true)) return nullptr;
  // Applied entries never change, so whatever this read finds is still true when it returns.
  turn.read([weak = std::weak_ptr(state_), index, last = log.applied(),
             read_ahead](const Snapshot& store) -> Continuation {
    State read{.first = index, .entries = {}, .unreadable = {}};
    const auto cursor = store.cursor();
    cursor->seek(entry_key(index));
    for (std::size_t bytes = 0; bytes < read_ahead && index + read.entries.size() <= last;) {
      auto entry = entry_at(*cursor, index + read.entries.size());
      if (!entry) break;
      bytes += entry->sealed().size() + kEntryAllowance;
      read.entries.push_back(std::move(*entry));
      cursor->next();
    }
    if (read.entries.empty()) read.unreadable = index;
    if (const auto status = cursor->status(); !status) read.reason = status.error().reason;
    return [weak, read = std::move(read)](Turn&) {
      if (const auto alive = weak.lock()) *alive = read;
    };
  });
  return nullptr;
}

}  // namespace headrace::replica
