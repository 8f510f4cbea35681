#include "core/outbox/recent_ids.h"

#include "core/store/keys.h"

namespace headrace::outbox {
namespace {

constexpr Micros kIdsKept = std::chrono::minutes{10};
constexpr Micros kRunGrows = std::chrono::seconds{10};

// Headers and options are left out: a repeated call may well carry a new trace id.
std::uint32_t fingerprint_of(const EventRow& event) {
  return std::max(record::checksum({event.topic, event.params, event.payload}), 1U);
}

}  // namespace

Result<void> RecentIds::open(Micros now, const Snapshot& store) {
  const auto space = keys::space(keys::Space::kEventIds);
  auto read = walk(store, space, space, [&](BytesView key, BytesView value) {
    if (key.size() != sizeof(EventId)) return true;
    const auto id = EventId::from_raw(key);
    const First first(id.high(), id.low());
    wire::Reader in(unsealed(value));
    const auto last = std::max(in.u64(), id.low());
    Micros began{static_cast<Micros::rep>(in.u64(INT64_MAX))};
    const auto fingerprint = in.u32();
    if (!in.ok() || began > now) {  // release 0.2 wrote no time, or the clock was set back
      began = now;
      changed_.insert(first);
    }
    runs_[first] = {last, ages_.emplace(ages_.end(), began, first), in.ok() ? fingerprint : 0};
    return true;
  });
  ages_.sort();
  return read;
}

RecentIds::Runs::const_iterator RecentIds::find(const EventId& id) const {
  auto run = runs_.upper_bound({id.high(), id.low()});
  if (run == runs_.begin()) return runs_.end();
  --run;
  return run->first.first == id.high() && run->second.last >= id.low() ? run : runs_.end();
}

bool RecentIds::is_expired(Micros now, const Run& run) {
  return now - run.age->first > kIdsKept + (run.fingerprint == 0 ? kRunGrows : Micros{0});
}

bool RecentIds::can_grow(Micros now, const Run& run) {
  return run.fingerprint == 0 && now - run.age->first <= kRunGrows;
}

bool RecentIds::has(Micros now, const EventId& id) const {
  const auto run = find(id);
  return run != runs_.end() && !is_expired(now, run->second);
}

RecentIds::Known RecentIds::add(Micros now, const EventRow& event) {
  if (const auto run = find(event.id); run != runs_.end()) {
    if (!is_expired(now, run->second)) {
      const auto known = run->second.fingerprint;
      return known == 0 || known == fingerprint_of(event) ? Known::kSameEvent : Known::kOtherEvent;
    }
    erase(run);
  }
  // Two go for each that comes: never many at once, and yet they get fewer.
  for (int i = 0; i < 2 && !ages_.empty(); ++i) {
    if (runs_.size() < limits::kRecentIdRuns && now - ages_.front().first <= kIdsKept + kRunGrows)
      break;
    erase(runs_.find(ages_.front().second));
  }
  insert(now, event.id, event.has(EventRow::kNamed) ? fingerprint_of(event) : 0);
  return Known::kNo;
}

void RecentIds::insert(Micros now, const EventId& id, std::uint32_t fingerprint) {
  const First mine(id.high(), id.low());
  const auto next = runs_.upper_bound(mine);
  auto run = next == runs_.begin() ? runs_.end() : std::prev(next);
  const auto joins = [&](Runs::iterator other) {
    return fingerprint == 0 && other != runs_.end() && can_grow(now, other->second);
  };
  if (!joins(run) || First(run->first.first, run->second.last + 1) != mine)
    run =
        runs_.emplace_hint(next, mine, Run{0, ages_.emplace(ages_.end(), now, mine), fingerprint});
  run->second.last = id.low();
  if (joins(next) && next->first == First(id.high(), id.low() + 1)) {
    run->second.last = next->second.last;
    if (next->second.age->first < run->second.age->first) {  // the joined run has the older age
      std::swap(run->second.age, next->second.age);
      run->second.age->second = run->first;
    }
    erase(next);
  }
  changed_.insert(run->first);
}

void RecentIds::erase(Runs::const_iterator run) {
  changed_.insert(run->first);
  ages_.erase(run->second.age);
  runs_.erase(run);
}

void RecentIds::write(WriteBatch& batch) {
  for (const First& first : std::exchange(changed_, {})) {
    const auto key = keys::Key(keys::Space::kEventIds)
                         .raw(EventId::from_halves(first.first, first.second).raw());
    if (const auto run = runs_.find(first); run != runs_.end()) {
      Bytes body;
      wire::Writer(body)
          .u64(run->second.last)
          .u64(static_cast<std::uint64_t>(run->second.age->first.count()))
          .u64(run->second.fingerprint);
      record::put(batch, key, kRowVersion, body);
    } else {
      batch.erase(key);
    }
  }
}

}  // namespace headrace::outbox
