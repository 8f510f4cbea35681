#include "nodes/database/delays.h"

#include <algorithm>

namespace headrace::database {

void Delays::rewind(Seq first) {
  first_ = shared_ = sweep_.position = first;
  for (auto& [name, delay] : delayed_) delay.position = first;
}

bool Delays::has_passed(Seq first) const {
  const auto is_beyond = [&](const auto& one) { return one.second.position > first; };
  return shared_ > first && std::ranges::all_of(delayed_, is_beyond);
}

// The destinations that are not delayed get at least every second scan.
std::optional<Seq> Delays::begin(Seq last, MonoTime now) {
  stopped_.clear();
  const Delay* next = &sweep_;
  for (const auto& [name, delay] : delayed_) {
    if (delay.due < next->due) next = &delay;
  }
  scanned_shared_ = shared_ <= last && (!scanned_shared_ || next->due > now);
  from_ = scanned_shared_ ? shared_ : next->position;
  if (from_ > last || (!scanned_shared_ && next->due > now)) return {};
  return from_;
}

bool Delays::is_behind(const std::string& destination) const {
  const auto delay = delayed_.find(destination);
  return delay != delayed_.end() && delay->second.position < from_;
}

void Delays::select(std::vector<Row>& rows, const Destinations& destinations) {
  const auto waits = [&](const auto& name) { return is_behind(name) || stopped_.contains(name); };
  for (Row& row : std::exchange(rows, {})) {
    const auto names = destinations.of(row);
    if (const auto other = std::ranges::find_if(names, waits); other == names.end()) {
      rows.push_back(std::move(row));
    } else if (names.size() > 1) {
      stop(names, row.key.seq, {Code::kFull, "one of them must also wait for " + *other});
    }
  }
}

void Delays::stop(const std::set<std::string>& destinations, Seq row, const Error& cause) {
  for (const std::string& name : destinations) {
    if (is_behind(name)) continue;
    Delay& first = stopped_[name];
    if (!first.cause || row < first.position) first = {.position = row, .cause = cause};
  }
}

void Delays::finish(Seq end, MonoTime now) {
  constexpr Nanos kShortestPause = Millis{50}, kLongestPause = Millis{2'500};
  constexpr Millis kSweepEvery{250};
  shared_ = std::max(shared_, end);
  if (from_ == sweep_.position) sweep_ = {end < shared_ ? end : first_, now, now + kSweepEvery};
  std::erase_if(stopped_, [&](const auto& one) { return one.second.position >= end; });
  for (auto& [name, delay] : delayed_) {
    if (delay.position >= from_ && delay.position < end && !stopped_.contains(name))
      delay = {end, now, now};
  }
  for (auto& [name, stop] : stopped_) {
    const auto known = delayed_.find(name);
    const bool advanced = known == delayed_.end() || known->second.position < stop.position;
    stop.since = advanced ? now : known->second.since;
    stop.due = now + std::clamp<Nanos>((now - stop.since) / 2, kShortestPause, kLongestPause);
    delayed_[name] = stop;
  }
  std::erase_if(delayed_, [&](const auto& one) { return one.second.position >= shared_; });
}

bool Delays::has_work(Seq last) const {
  return shared_ <= last ||
         std::ranges::any_of(delayed_, [](const auto& one) { return !one.second.cause; });
}

std::optional<Delays::Delay> Delays::longest() const {
  std::optional<Delay> found;
  for (const auto& [name, delay] : delayed_) {
    if (!delay.cause || (found && found->since <= delay.since)) continue;
    found = delay;
    found->cause->message.insert(0, "the rows for " + name + " are delayed: ");
  }
  return found;
}

}  // namespace headrace::database
