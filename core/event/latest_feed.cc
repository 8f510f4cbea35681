#include "core/event/latest_feed.h"

#include <algorithm>

namespace headrace {

void LatestFeed::follow(const std::vector<Interest>& all, const Find& find) {
  auto before = std::exchange(interests_, {});
  for (const Interest& interest : all) {
    if (interest.is_paused) continue;
    if (auto known = before.extract(interest.latest)) {
      interests_.insert(std::move(known));
    } else {
      add(interest, find);
    }
  }
}

void LatestFeed::add(const Interest& interest, const Find& find) {
  if (interest.latest != 0 && interests_.emplace(interest.latest, interest).second)
    owe(interest, 0, find);
}

void LatestFeed::owe(const Interest& interest, std::uint64_t from, const Find& find) {
  for (const auto number : find(interest, from)) owed_.insert({number, interest.latest});
}

void LatestFeed::on_missed(std::uint64_t from) {
  if (!interests_.empty()) missed_from_ = std::min(from, missed_from_.value_or(from));
}

// A repeat waits for the end of the last round, whose newest events would otherwise never leave.
void LatestFeed::plan(const Find& find, MonoTime now) {
  if (!missed_from_ || now < next_timer()) return;
  for (const auto& [id, interest] : interests_) owe(interest, *missed_from_, find);
  missed_from_.reset();
  repeat_at_ = now + kRepeatEvery;
}

std::optional<LatestFeed::Owed> LatestFeed::take() {
  while (!owed_.empty()) {
    const Owed next = owed_.extract(owed_.begin()).value();
    if (interests_.contains(next.registration)) return next;
  }
  return {};
}

}  // namespace headrace
