#include "core/outbox/recent_ids.h"

#include "core/store/keys.h"

namespace headrace::outbox {

Result<void> RecentIds::open(MonoTime now, const Snapshot& store) {
  const auto space = keys::space(keys::Space::kEventIds);
  return walk(store, space, space, [&](BytesView key, BytesView value) {
    if (key.size() != sizeof(EventId)) return true;
    const auto id = EventId::from_raw(key);
    const First first(id.high(), id.low());
    runs_[first] = {std::max(wire::Reader(unsealed(value)).u64(), id.low()),
                    ages_.emplace(ages_.end(), now, first)};
    return true;
  });
}

bool RecentIds::has(const EventId& id) const {
  auto run = runs_.upper_bound({id.high(), id.low()});
  if (run == runs_.begin()) return false;
  --run;
  return run->first.first == id.high() && run->second.last >= id.low();
}

void RecentIds::erase(Runs::iterator run) {
  changed_.insert(run->first);
  ages_.erase(run->second.age);
  runs_.erase(run);
}

void RecentIds::add(MonoTime now, const EventId& id) {
  // Two for each that comes: never many at once, and yet they get fewer.
  for (int i = 0; i < 2 && !ages_.empty(); ++i) {
    if (runs_.size() < limits::kRecentIdRuns &&
        now - ages_.front().first <= std::chrono::minutes{10})
      break;
    erase(runs_.find(ages_.front().second));
  }
  const First mine(id.high(), id.low());
  const auto next = runs_.upper_bound(mine);
  auto run = next == runs_.begin() ? runs_.end() : std::prev(next);
  if (run == runs_.end() || First(run->first.first, run->second.last + 1) != mine)
    run = runs_.emplace_hint(next, mine, Run{0, ages_.emplace(ages_.end(), now, mine)});
  run->second.last = id.low();
  if (next != runs_.end() && next->first == First(id.high(), id.low() + 1)) {
    run->second.last = next->second.last;
    erase(next);
  }
  run->second.age->first = now;
  ages_.splice(ages_.end(), ages_, run->second.age);
  changed_.insert(run->first);
}

void RecentIds::write(WriteBatch& batch) {
  for (const First& first : std::exchange(changed_, {})) {
    const auto key = keys::Key(keys::Space::kEventIds)
                         .raw(EventId::from_halves(first.first, first.second).raw());
    if (const auto run = runs_.find(first); run != runs_.end()) {
      Bytes body;
      wire::Writer(body).u64(run->second.last);
      record::put(batch, key, kRowVersion, body);
    } else {
      batch.erase(key);
    }
  }
}

}  // namespace headrace::outbox
