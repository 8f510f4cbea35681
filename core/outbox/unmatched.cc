#include "core/outbox/unmatched.h"

#include <set>

#include "core/base/invariant.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/store/keys.h"
#include "core/store/quarantine.h"
#include "headrace/endian.h"

namespace headrace::outbox {
namespace {

constexpr std::size_t kSweepPageBytes = 1 << 20;
constexpr Millis kRetryReadAfter{10'000}, kTellOfKeptEvery{60'000};

// The totals sort last, so that the walk of the tallies ends there.
enum class Shelf : char { kEvent = 'e', kTally = 't', kTotals = 'z' };

struct Totals {
  Number last = 0;
  std::uint64_t count = 0;

  void fields(auto& f) { f.number(last, kLastNumber).number(count); }
};

Bytes shelf_key(Shelf shelf) {
  return {static_cast<char>(keys::Space::kUnmatched), static_cast<char>(shelf)};
}

Bytes event_key(Number number) {
  return Bytes(keys::space(keys::Space::kUnmatched)
                   .u8(static_cast<std::uint8_t>(Shelf::kEvent))
                   .u64(number)
                   .view());
}

Bytes tally_key(const std::pair<std::string, bool>& topic) {
  return shelf_key(Shelf::kTally) + (topic.second ? 'l' : 'a') + topic.first;
}

// Calls use(number, value) for the events after `after`, while it returns true.
Result<void> walk_events(const Snapshot& store, Number after,
                         const std::function<bool(Number, BytesView)>& use) {
  return walk(
      store, shelf_key(Shelf::kEvent), event_key(after + 1), [&](BytesView rest, BytesView value) {
        return rest.size() != sizeof(Number) || use(load_big_endian<Number>(rest.data()), value);
      });
}

// Each row of the page holds the sealed bytes.
Result<Page> read_events(const Snapshot& store, Number after, Number last) {
  Page page;
  std::size_t bytes = 0;
  const auto take = [&](Number number, BytesView value) {
    if (number > last) return false;
    page.rows.push_back({.number = number, .row = Bytes(value)});
    bytes += value.size();
    if (bytes >= kSweepPageBytes) page.next = number;
    return page.next == 0;
  };
  return walk_events(store, after, take).map([&] { return std::move(page); });
}

}  // namespace

Result<void> Unmatched::open(Turn& turn, const Snapshot& store) {
  bool is_whole = true;
  const Bytes tallies = shelf_key(Shelf::kTally);
  auto walked = walk(store, tallies, tallies, [&](BytesView key, BytesView value) {
    Tally tally;
    if (key.empty() || !Topic::check(key.substr(1)) || !call::from_bytes(unsealed(value), tally)) {
      quarantine(turn.batch(Level::kDisk), tallies + Bytes(key), value,
                 "a count of unmatched events is damaged");
      is_whole = false;
      return true;
    }
    topics_.emplace(Key{key.substr(1), key.front() == 'l'}, tally);
    count_ += tally.count;
    bytes_ += tally.bytes;
    last_ = std::max(last_, tally.last);
    return true;
  });
  if (!walked) return walked;
  const auto stored = store.get(shelf_key(Shelf::kTotals));
  if (!stored) return fail(stored.error());
  Totals totals;
  if (*stored && !call::from_bytes(unsealed(**stored), totals)) is_whole = false;
  is_whole = is_whole && totals.count == count_ && totals.last >= last_;
  last_ = std::max(last_, totals.last);
  walked = walk_events(store, last_, [&](Number, BytesView) { return is_whole = false; });
  if (walked && !is_whole) walked = count_again(turn, store);
  on_registration();
  return walked;
}

Result<void> Unmatched::count_again(Turn& turn, const Snapshot& store) {
  turn.found_damage();
  turn.note(LogCode::warning("durable.counts_rebuilt"),
            "the counts of the unmatched durable events were damaged, and have been rebuilt from "
            "the events");
  WriteBatch& batch = turn.batch(Level::kDisk);
  for (const auto& [topic, tally] : std::exchange(topics_, {})) batch.erase(tally_key(topic));
  count_ = bytes_ = 0;
  auto walked = walk_events(store, 0, [&](Number number, BytesView value) {
    last_ = std::max(last_, number);
    const auto row = unsealed(value);
    if (const auto event = EventRow::read(row)) {
      add(*event, number, row.size());
    } else {
      quarantine(batch, event_key(number), value, "an unmatched event is damaged");
    }
    return true;
  });
  for (auto& [topic, tally] : topics_) put_row(batch, tally_key(topic), tally);
  save_totals(batch);
  return walked;
}

// --- Keeping and dropping.

bool Unmatched::has_room_for(const EventRow& event) const {
  const auto limit = lines_.share_of_disk(DurableOptions{}.disk_percent);
  return (limit == 0 || bytes_ < limit) &&
         (topics_.size() < limits::kUnmatchedTopics ||
          topics_.contains({std::string(event.topic), event.has(EventRow::kLocal)}));
}

Unmatched::Topics::iterator Unmatched::add(const EventRow& event, Number number,
                                           std::size_t bytes) {
  const auto topic =
      topics_.try_emplace(Key{event.topic, event.has(EventRow::kLocal)}, Tally{.first = number})
          .first;
  ++topic->second.count;
  topic->second.bytes += bytes;
  topic->second.last = number;
  ++count_;
  bytes_ += bytes;
  return topic;
}

void Unmatched::keep(Turn& turn, const EventRow& event, BytesView row) {
  WriteBatch& batch = lines_.closing(turn, Level::kDisk);
  record::put(batch, event_key(++last_), kRowVersion, row);
  const auto topic = add(event, last_, row.size());
  save(batch, topic);
  save_totals(batch);
  if (topic->second.count > 1 || turn.mono < tell_at_) return;
  tell_at_ = turn.mono + kTellOfKeptEvery;
  turn.note(LogCode::warning("durable.no_destination"),
            "no durable registration matches " + shown(event.topic) +
                ", so this node keeps such events until one does. `headrace status` shows how to "
                "discard them. If an event needs no receiver, publish it with require=0");
}

void Unmatched::write_off(Tally& tally) {
  count_ -= std::exchange(tally.count, 0);
  bytes_ -= std::exchange(tally.bytes, 0);
}

std::uint64_t Unmatched::drop(Turn& turn, const TopicPattern& topics) {
  const auto before = count_;
  WriteBatch& batch = lines_.closing(turn, Level::kDisk);
  for (auto& [topic, tally] : topics_) {
    if (tally.count == 0 || !topics.matches(topic.first)) continue;
    write_off(tally);
    tally.drop_to = tally.last;
    put_row(batch, tally_key(topic), tally);
    is_stale_ = true;
  }
  if (count_ != before) save_totals(batch);
  return before - count_;
}

// Erases the tally of a topic that has no rows left.
void Unmatched::save(WriteBatch& batch, Topics::iterator topic) {
  if (topic->second.count > 0 || topic->second.drop_to > 0)
    return put_row(batch, tally_key(topic->first), topic->second);
  batch.erase(tally_key(topic->first));
  topics_.erase(topic);
}

void Unmatched::save_totals(WriteBatch& batch) const {
  Totals totals{last_, count_};
  put_row(batch, shelf_key(Shelf::kTotals), totals);
}

// --- The sweep.

void Unmatched::set_routes(bool routes) {
  if (std::exchange(routes_, routes) != routes) on_registration();
}

bool Unmatched::holds_routing() {
  if (is_stale_) plan_sweep();
  return has_matched_;
}

// A new plan starts at the first row again, so that a new registration gets its events in order.
void Unmatched::plan_sweep() {
  const bool had_matched = std::exchange(has_matched_, false);
  is_stale_ = false;
  ++plan_;
  after_ = last_;
  sweep_to_ = 0;
  for (auto& [topic, tally] : topics_) {
    tally.is_matched = routes_ && tally.count > 0 &&
                       registrations_.matches(topic.first, topic.second ? &self_ : nullptr);
    if (!tally.is_matched && tally.drop_to == 0) continue;
    has_matched_ |= tally.is_matched;
    sweep_to_ = std::max(sweep_to_, tally.is_matched ? tally.last : tally.drop_to);
    after_ = std::min({after_, tally.first - 1, sweep_to_ - 1});
  }
  if (had_matched && !has_matched_) swept_();
}

void Unmatched::end_turn(Turn& turn) {
  if (is_stale_) plan_sweep();
  if (after_ >= sweep_to_ || is_reading_ || turn.mono < read_at_) return;
  is_reading_ = true;
  turn.read([this, after = after_, last = sweep_to_, plan = plan_](const Snapshot& store) {
    auto page = std::make_shared<Result<Page>>(read_events(store, after, last));
    return [this, page, plan](Turn& later) {
      is_reading_ = false;
      if (is_stale_ || plan != plan_) return;
      if (*page) return sweep_page(later, **page);
      later.found_damage();
      read_at_ = later.mono + kRetryReadAfter;
      later.note(LogCode::warning("durable.unmatched_unreadable"),
                 "the unmatched durable events cannot be read: " + page->error().message);
    };
  });
}

MonoTime Unmatched::next_timer() const {
  if (is_stale_) return {};
  return after_ >= sweep_to_ || is_reading_ ? kNever : read_at_;
}

void Unmatched::sweep_page(Turn& turn, Page& page) {
  WriteBatch& batch = lines_.closing(turn, Level::kDisk);
  std::set<Key> changed;
  std::size_t copied = 0;
  for (const ArchivedRow& one : page.rows) {
    if (copied >= kSweepPageBytes) {
      page.next = one.number - 1;
      break;
    }
    const auto row = unsealed(one.row);
    const auto event = EventRow::read(row);
    if (!event) {
      turn.found_damage();
      quarantine(batch, event_key(one.number), one.row, "an unmatched event is damaged");
      continue;
    }
    const auto topic = topics_.find(Key{event->topic, event->has(EventRow::kLocal)});
    if (topic == topics_.end()) continue;
    Tally& tally = topic->second;
    if (one.number > tally.drop_to) {
      if (!tally.is_matched || tally.count == 0) continue;
      const auto& route = registrations_.route(*event);
      Bytes copy(row);
      route.append(turn, copy);
      copied += route.to.size() * row.size();
      const auto bytes = tally.count == 1 ? tally.bytes : std::min(tally.bytes, row.size());
      --tally.count;
      tally.bytes -= bytes;
      --count_;
      bytes_ -= bytes;
    }
    batch.erase(event_key(one.number));
    tally.first = one.number + 1;
    changed.insert(topic->first);
  }
  for (const Key& topic : changed) save(batch, topics_.find(topic));
  after_ = page.next != 0 ? page.next : sweep_to_;
  if (after_ >= sweep_to_) end_sweep(turn);
  save_totals(batch);
}

// A matched topic that still counts events has lost their rows.
void Unmatched::end_sweep(Turn& turn) {
  const auto before = count_;
  for (auto next = topics_.begin(); next != topics_.end();) {
    const auto topic = next++;
    Tally& tally = topic->second;
    if (!tally.is_matched && tally.drop_to == 0) continue;
    if (tally.is_matched) write_off(tally);
    tally.drop_to = 0;
    save(lines_.closing(turn, Level::kDisk), topic);
  }
  if (count_ != before) {
    turn.found_damage();
    turn.note(LogCode::warning("durable.unmatched_unreadable"),
              "damage in the store has destroyed " + count_of(before - count_, "unmatched event"));
  }
  if (std::exchange(has_matched_, false)) swept_();
}

// --- Reports.

void Unmatched::describe(OutboxInfo& info) const {
  info.unmatched = count_;
  if (count_ == 0) return;
  const auto limit = lines_.share_of_disk(DurableOptions{}.disk_percent);
  info.unmatched_percent = std::max(percent_of_limit(bytes_, limit),
                                    percent_of_limit(topics_.size(), limits::kUnmatchedTopics));
  for (const auto& [topic, tally] : topics_) {
    if (info.unmatched_topics.size() == limits::kListedUnmatchedTopics) break;
    if (tally.count > 0) info.unmatched_topics[topic.first] += tally.count;
  }
}

void Unmatched::invariants() const {
  std::uint64_t count = 0, bytes = 0;
  for (const auto& [topic, tally] : topics_) {
    HEADRACE_INVARIANT(tally.count > 0 || tally.drop_to > 0, "A topic with a tally has rows.");
    HEADRACE_INVARIANT(tally.drop_to <= tally.last && tally.last <= last_,
                       "A tally covers only rows that were written.");
    HEADRACE_INVARIANT(is_stale_ || (!tally.is_matched && tally.drop_to == 0) || after_ < sweep_to_,
                       "A sweep runs while matched or dropped events are left.");
    count += tally.count;
    bytes += tally.bytes;
  }
  HEADRACE_INVARIANT(count == count_ && bytes == bytes_, "The totals are the sums of the tallies.");
}

}  // namespace headrace::outbox
