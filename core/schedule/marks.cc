#include "core/schedule/marks.h"

#include "core/base/utf8.h"
#include "core/store/keys.h"
#include "core/store/quarantine.h"
#include "core/store/record.h"
#include "headrace/limits/node.h"

namespace headrace::schedule {
namespace {

constexpr std::uint8_t kMarkVersion = 1;

Bytes key_of(std::string_view name) {
  return Bytes(keys::space(keys::Space::kFired).view()).append(name);
}

template <typename T>
bool raise(T& value, const T& to) {
  return to > value && (value = to, true);
}

}  // namespace

bool Mark::merge(const Mark& other) {
  const auto rank = [](const Mark& of) {
    const auto firing = of.last.value_or(Firing{});
    return std::tuple(of.counts.fired, firing.at, firing.id, firing.node);
  };
  const bool newer = other.last && rank(other) > rank(*this);
  if (newer) last = other.last;
  if (other.through > through) refusal = other.refusal;
  bool changed = gaps.merge(through, other.gaps, other.through) || newer;
  changed |= raise(through, other.through);
  for (const auto count :
       {&ScheduleCounts::fired, &ScheduleCounts::caught_up, &ScheduleCounts::skipped,
        &ScheduleCounts::missed, &ScheduleCounts::refused}) {
    changed |= raise(counts.*count, other.counts.*count);
  }
  return (other.outcome && merge(*other.outcome)) || changed;
}

bool Mark::merge(const ScheduleOutcome& ended) {
  const auto rank = [&](const ScheduleOutcome& of) {
    return std::tuple(last && of.job == last->id, of.added, of.finished, of.job, of.state);
  };
  if (outcome && rank(ended) <= rank(*outcome)) return false;
  outcome = ended;
  return true;
}

void Mark::advance(WallTime time) {
  if (!raise(through, time)) gaps.close_through(time);
}

Result<void> Marks::open(Turn& turn, const Snapshot& store) {
  const auto cursor = store.cursor();
  for (cursor->seek(key_of({}));
       cursor->valid() && keys::in_space(cursor->key(), keys::Space::kFired); cursor->next()) {
    const auto row = record::open(cursor->value());
    Mark mark;
    if (row && row->version == kMarkVersion && call::from_bytes(row->body, mark) &&
        key_of(mark.name) == cursor->key()) {
      Held& held = held_[mark.name];
      held.mark = std::move(mark);
      number(held);
      continue;
    }
    const auto why =
        "the last-fired time of schedule " + shown(cursor->key().substr(1)) + " cannot be read";
    quarantine(turn.batch(Level::kDisk), cursor->key(), cursor->value(), why);
    turn.note(LogCode::warning("schedule.last_run_unreadable"),
              why + ": unless another node has a copy, the schedule applies its `catch_up` rule");
  }
  return cursor->status();
}

Mark& Marks::of(const std::string& name, std::uint64_t born) {
  if (const auto at = held_.find(name); at != held_.end() && at->second.mark.born == born)
    return at->second.mark;
  erase(name);
  return held_[name].mark = {name, born};
}

void Marks::erase(const std::string& name) {
  const auto gone = held_.extract(name);
  if (gone && by_serial_.erase(gone.mapped().serial) > 0) unwritten_.insert(name);
  news_.erase(name);
}

std::vector<std::string> Marks::names() const {
  std::vector<std::string> all;
  all.reserve(held_.size());
  for (const auto& one : held_) all.push_back(one.first);
  return all;
}

void Marks::number(Held& held) {
  by_serial_.erase(held.serial);
  by_serial_[held.serial = ++serial_] = &held.mark;
}

void Marks::changed(const Mark& mark, bool own) {
  number(held_.at(mark.name));
  unwritten_.insert(mark.name);
  if (own) news_.insert(mark.name);
}

WriteBatch Marks::row_of(const Mark& mark) {
  WriteBatch row;
  record::put(row, key_of(mark.name), kMarkVersion, call::to_bytes(mark));
  return row;
}

WriteBatch Marks::take_rows() {
  WriteBatch rows;
  // The remaining rows go with the next turn, so that no commit grows large.
  while (!unwritten_.empty() && rows.bytes() < limits::kCommitBytes / 8) {
    const auto name = std::move(unwritten_.extract(unwritten_.begin()).value());
    const auto at = held_.find(name);
    at != held_.end() && at->second.serial != 0 ? rows.append(row_of(at->second.mark))
                                                : rows.erase(key_of(name));
  }
  return rows;
}

std::vector<Mark> Marks::take_news() {
  std::vector<Mark> news;
  news.reserve(news_.size());
  for (const auto& name : std::exchange(news_, {})) news.push_back(held_.at(name).mark);
  return news;
}

}  // namespace headrace::schedule
