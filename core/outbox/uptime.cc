#include "core/outbox/uptime.h"

#include <algorithm>

#include "core/outbox/line_rows.h"
#include "core/store/keys.h"

namespace headrace::outbox {
namespace {

constexpr std::size_t kOpeningsKept = 64;  // the row stays near a kilobyte

keys::Key uptime_key() { return keys::meta("uptime"); }

}  // namespace

Result<void> Uptime::open(const Snapshot& store, Micros time) {
  const auto row = store.get(uptime_key());
  if (!row) return fail(row.error());
  // Without a readable row, all waiting events count as published at this start.
  wire::Reader in(*row ? unsealed(**row) : BytesView{});
  const Micros total{in.u64(kLastNumber)};
  openings_.clear();
  while (!in.at_end() && openings_.size() < kOpeningsKept) {
    const Opening one{Micros{in.u64(kLastNumber)}, Micros{in.u64(kLastNumber)}};
    const bool ascends = openings_.empty() || one.time > openings_.back().time;
    if (in.ok() && ascends && one.time < time) openings_.push_back(one);
  }
  openings_.push_back({time, total});
  if (openings_.size() > kOpeningsKept) thin_out();
  return {};
}

// Merges the two neighbouring openings that have the least uptime together.
void Uptime::thin_out() {
  const auto around = [this](std::size_t i) {
    return openings_[i + 1].uptime - openings_[i - 1].uptime;
  };
  std::size_t least = 1;
  for (std::size_t i = 2; i + 1 < openings_.size(); ++i) {
    if (around(i) < around(least)) least = i;
  }
  openings_.erase(openings_.begin() + static_cast<std::ptrdiff_t>(least));
}

Micros Uptime::at(Micros time) const {
  const auto next = std::ranges::upper_bound(openings_, time, {}, &Opening::time);
  if (next == openings_.begin()) return next->uptime;
  const Opening& during = *std::prev(next);
  const Micros uptime = during.uptime + (time - during.time);
  return next == openings_.end() ? uptime : std::min(uptime, next->uptime);
}

void Uptime::keep_saved(Turn& turn, Micros time) {
  if (!saved_at_) saved_at_ = openings_.back().time;
  if (time - *saved_at_ >= kSaveEvery) save(turn, time);
}

void Uptime::save_last(Turn& turn, Micros time) {
  if (saved_at_) save(turn, time);
}

void Uptime::save(Turn& turn, Micros time) {
  saved_at_ = time;
  Bytes body;
  wire::Writer out(body);
  out.i64(at(time).count());
  for (const Opening& one : openings_) out.i64(one.time.count()).i64(one.uptime.count());
  record::put(turn.batch(Level::kOs), uptime_key(), kRowVersion, body);
}

}  // namespace headrace::outbox
