#include "core/outbox/recent_ids.h"

#include "core/call/job/task_params.h"
#include "core/store/keys.h"
#include "headrace/limits/durable.h"

namespace headrace::outbox {
namespace {

constexpr Micros kIdsKept = std::chrono::minutes{10};
constexpr Micros kRunGrows = std::chrono::seconds{10};
constexpr Micros kRunsKept = kIdsKept + kRunGrows;
// A client repeats its open calls when the node is back. The node's clock may then be far ahead,
// for example at another host of a replica set. Generated IDs never recur, so keeping them is safe.
constexpr Micros kRunsKeptAfterStart = std::chrono::minutes{1};

std::uint32_t fingerprint_of(const EventRow& event, BytesView params) {
  return std::max(record::checksum({event.topic, params, event.payload}), 1U);
}

// Headers, options and the order of maps are left out: a repeat may well carry a new trace id.
std::uint32_t fingerprint_of(const EventRow& event) {
  return fingerprint_of(event, without_metadata(event.params));
}

// Release 0.6 has stored fingerprints that include the order of maps.
RecentIds::Known compare(const EventRow& event, std::uint32_t known) {
  const bool same = known == fingerprint_of(event) || known == fingerprint_of(event, event.params);
  return same ? RecentIds::Known::kSameEvent : RecentIds::Known::kOtherEvent;
}

}  // namespace

// Callers' ids may count up or differ in a few bits anywhere, and the map uses only the low bits.
std::size_t RecentIds::Mix::operator()(const Halves& id) const {
  const auto stir = [](std::uint64_t bits) {
    bits = (bits ^ (bits >> 32)) * 0x9E37'79B9'7F4A'7C15;
    return bits ^ (bits >> 29);
  };
  return stir(stir(stir(id.first) + id.second));
}

Result<void> RecentIds::open(Micros now, const Snapshot& store) {
  const auto space = keys::space(keys::Space::kEventIds);
  auto read = walk(store, space, space, [&](BytesView key, BytesView value) {
    if (key.size() != sizeof(EventId)) return true;
    const auto id = EventId::from_raw(key);
    const Halves first(id.high(), id.low());
    wire::Reader in(unsealed(value));
    const auto last = std::max(in.u64(), id.low());
    Micros began{static_cast<Micros::rep>(in.u64(INT64_MAX))};
    const auto fingerprint = in.u32();
    if (!in.ok() || began > now) {  // release 0.2 wrote no time, or the clock was set back
      began = now;
      change(first);
    }
    if (in.ok() && fingerprint != 0) {
      named_[first] = {began, fingerprint};
      named_ages_.emplace_back(began, first);
    } else {
      began = std::max(began, now + kRunsKeptAfterStart - kRunsKept);
      runs_[first] = {last, run_ages_.emplace(run_ages_.end(), began, first)};
    }
    return true;
  });
  std::ranges::sort(named_ages_);
  run_ages_.sort();
  return read;
}

const RecentIds::Named* RecentIds::find_named(Micros now, const Halves& id) const {
  const auto found = named_.find(id);
  return found != named_.end() && now - found->second.began <= kIdsKept ? &found->second : nullptr;
}

RecentIds::Runs::const_iterator RecentIds::find_run(const Halves& id) const {
  auto run = runs_.upper_bound(id);
  if (run == runs_.begin()) return runs_.end();
  --run;
  return run->first.first == id.first && run->second.last >= id.second ? run : runs_.end();
}

bool RecentIds::has(Micros now, const EventId& id) const {
  const Halves halves(id.high(), id.low());
  if (find_named(now, halves) != nullptr) return true;
  const auto run = find_run(halves);
  return run != runs_.end() && now - run->second.age->first <= kRunsKept;
}

RecentIds::Known RecentIds::find(Micros now, const EventRow& event, Pending& pending) const {
  if (const Named* named = find_named(now, {event.id.high(), event.id.low()}))
    return compare(event, named->fingerprint);
  if (has(now, event.id)) return Known::kSameEvent;
  if (!event.has(EventRow::kNamed)) return Known::kNo;
  const auto [first, is_new] = pending.emplace(event.id, event);
  return is_new ? Known::kNo : compare(event, fingerprint_of(first->second));
}

RecentIds::Known RecentIds::add(Micros now, const EventRow& event) {
  const Halves id(event.id.high(), event.id.low());
  if (const Named* named = find_named(now, id)) return compare(event, named->fingerprint);
  if (const auto run = find_run(id); run != runs_.end()) {
    if (now - run->second.age->first <= kRunsKept) return Known::kSameEvent;
    erase(run);
  }
  forget_some(now);
  if (event.has(EventRow::kNamed)) {
    named_[id] = {now, fingerprint_of(event)};
    named_ages_.emplace_back(now, id);
    change(id);
  } else {
    if (named_.erase(id) > 0) change(id);
    add_to_run(now, id);
  }
  return Known::kNo;
}

// Forgets up to two entries for each new one, so the table shrinks without a long pause.
void RecentIds::forget_some(Micros now) {
  const auto is_due = [now](const auto& ages, Micros kept) {
    return ages.size() >= limits::kRecentIdRuns ||
           (!ages.empty() && now - ages.front().first > kept);
  };
  for (int i = 0; i < 2 && is_due(run_ages_, kRunsKept); ++i)
    erase(runs_.find(run_ages_.front().second));
  for (int i = 0; i < 2 && is_due(named_ages_, kIdsKept); ++i) {
    const auto [began, id] = named_ages_.front();
    named_ages_.pop_front();
    if (const auto old = named_.find(id); old != named_.end() && old->second.began == began) {
      named_.erase(old);
      change(id);
    }
  }
}

void RecentIds::add_to_run(Micros now, const Halves& id) {
  const auto next = runs_.upper_bound(id);
  auto run = next == runs_.begin() ? runs_.end() : std::prev(next);
  const auto can_grow = [&](Runs::iterator other) {
    return other != runs_.end() && now - other->second.age->first <= kRunGrows;
  };
  if (!can_grow(run) || Halves(run->first.first, run->second.last + 1) != id)
    run = runs_.emplace_hint(next, id, Run{0, run_ages_.emplace(run_ages_.end(), now, id)});
  run->second.last = id.second;
  if (can_grow(next) && next->first == Halves(id.first, id.second + 1)) {
    run->second.last = next->second.last;
    if (next->second.age->first < run->second.age->first) {  // the joined run has the older age
      std::swap(run->second.age, next->second.age);
      run->second.age->second = run->first;
    }
    erase(next);
  }
  change(run->first);
}

void RecentIds::erase(Runs::const_iterator run) {
  change(run->first);
  run_ages_.erase(run->second.age);
  runs_.erase(run);
}

void RecentIds::change(const Halves& key) {
  if (changed_.empty() || changed_.back() != key) changed_.push_back(key);
}

void RecentIds::write(WriteBatch& batch) {
  auto changed = std::exchange(changed_, {});
  std::ranges::sort(changed);
  changed.erase(std::unique(changed.begin(), changed.end()), changed.end());
  Bytes body;
  for (const Halves& first : changed) {
    const auto key = keys::Key(keys::Space::kEventIds)
                         .raw(EventId::from_halves(first.first, first.second).raw());
    const auto put = [&](std::uint64_t last, Micros began, std::uint32_t fingerprint) {
      body.clear();
      wire::Writer(body).u64(last).u64(static_cast<std::uint64_t>(began.count())).u64(fingerprint);
      record::put(batch, key, kRowVersion, body);
    };
    if (const auto named = named_.find(first); named != named_.end()) {
      put(first.second, named->second.began, named->second.fingerprint);
    } else if (const auto run = runs_.find(first); run != runs_.end()) {
      put(run->second.last, run->second.age->first, 0);
    } else {
      batch.erase(key);
    }
  }
}

}  // namespace headrace::outbox
