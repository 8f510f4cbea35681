#include "core/job/queues/place_list.h"

#include <algorithm>

#include "core/base/check.h"

namespace headrace::job {
namespace {

// Flags in the two bits below a run's step, which say what fields follow.
constexpr std::uint64_t kHasCount = 1, kHasBehind = 2;
constexpr std::size_t kLongestRun = 30;
constexpr std::size_t kMarkBytes = 48;  // The size of a node in a std::set.

}  // namespace

PackedPlaces::Run PackedPlaces::read(std::size_t& at) const {
  const auto number = [&] {
    std::uint64_t value = 0;
    for (unsigned shift = 0;; shift += 7) {
      const std::uint64_t byte = bytes_[at++];
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
  };
  const auto head = number();
  return {head >> 2, (head & kHasCount) != 0 ? number() : 1,
          (head & kHasBehind) != 0 ? number() : 0};
}

void PackedPlaces::write(const Run& run) {
  // The capacity is not doubled, because there may be 100,000 lists.
  if (bytes_.size() + kLongestRun > bytes_.capacity())
    bytes_.reserve(bytes_.size() * 5 / 4 + kLongestRun + 10);
  const auto number = [&](std::uint64_t value) {
    for (; value >= 0x80; value >>= 7) bytes_.push_back(static_cast<std::uint8_t>(value | 0x80));
    bytes_.push_back(static_cast<std::uint8_t>(value));
  };
  last_run_ = bytes_.size();
  number(run.step << 2 | (run.count > 1 ? kHasCount : 0) | (run.behind > 0 ? kHasBehind : 0));
  if (run.count > 1) number(run.count);
  if (run.behind > 0) number(run.behind);
}

void PackedPlaces::push(const Place& last) {
  unmark(last.job);
  HEADRACE_CHECK(last.place >= last_place_ && last.place >= last.job);
  append({last.place - last_place_, 1, last.place - last.job});
  ++size_;
}

void PackedPlaces::push_new(std::uint64_t first, std::uint64_t count) {
  HEADRACE_CHECK(first >= last_place_);
  append({first, first}, 1, count);
  size_ += count;
}

// `count` jobs from `first` on, `step` apart.
void PackedPlaces::append(const Place& first, std::uint64_t step, std::uint64_t count) {
  if (count > 0) append({first.place - last_place_, 1, first.place - first.job});
  if (count > 1) append({step, count - 1, first.place - first.job});
}

void PackedPlaces::append(Run run) {
  last_place_ += run.step * run.count;
  if (auto at = last_run_; !bytes_.empty()) {
    if (const Run before = read(at); before.step == run.step && before.behind == run.behind) {
      run.count += before.count;
      bytes_.resize(last_run_);
    }
  }
  write(run);
}

// If a job that was removed to start out of turn comes back, its mark must not remove it again.
void PackedPlaces::unmark(std::uint64_t job) {
  if (odd_ && odd_->removed.contains(job)) repack();
}

void PackedPlaces::put_back(const Place& taken) {
  unmark(taken.job);
  HEADRACE_CHECK(odd_.edit().back.insert(taken).second);
  ++size_;
}

Place PackedPlaces::pass(Position& at) const {
  auto end = at.run;
  const Run run = read(end);
  at.place += run.step;
  if (++at.passed == run.count) at = {end, 0, at.place};
  return {at.place, at.place - run.behind};
}

Place PackedPlaces::Walk::next() {
  --left_;
  if (!list_->odd_) return list_->pass(at_);
  for (const Odd& odd = *list_->odd_;;) {
    const Place place = back_ != odd.back.end() ? *back_++ : list_->pass(at_);
    if (!odd.removed.contains(place.job)) return place;
  }
}

Place PackedPlaces::pop() {
  HEADRACE_CHECK(size_-- > 0);
  const Place first = take_first();
  while (odd_ && !odd_->removed.empty()) {
    Position at = front_;
    if (odd_.edit().removed.erase((odd_->back.empty() ? pass(at) : *odd_->back.begin()).job) == 0)
      break;
    take_first();
  }
  return first;
}

void PackedPlaces::remove(std::uint64_t job) {
  HEADRACE_CHECK(size_ > 0);
  if (front().job == job) {
    pop();
  } else {
    HEADRACE_CHECK(--size_ > 0 && odd_.edit().removed.insert(job).second);
    if (odd_->removed.size() * kMarkBytes >= bytes_.size() + odd_->back.size()) repack();
  }
}

std::vector<Place> PackedPlaces::extract(std::set<std::uint64_t> jobs) {
  HEADRACE_CHECK(jobs.size() <= size_);
  std::vector<Place> places;
  while (!jobs.empty() && jobs.erase(front().job) > 0) places.push_back(pop());
  if (jobs.empty()) return places;
  if (!odd_->removed.empty()) repack();
  const auto expected = places.size() + jobs.size();
  size_ -= jobs.size();
  odd_.edit().removed = std::move(jobs);
  repack(&places);
  HEADRACE_CHECK(places.size() == expected);
  return places;
}

void PackedPlaces::merge(std::vector<Place> places) {
  std::ranges::sort(places);
  std::erase_if(places, [this](const Place& place) {
    const bool is_ahead =
        place.place < place.job || (!odd_->back.empty() && place < *odd_->back.rbegin());
    if (is_ahead) put_back(place);
    return is_ahead;
  });
  if (!places.empty() && places.front().place <= last_place_) return merge_packed(places);
  for (const Place& place : places) push(place);
}

// `places` are sorted. Takes time for each run and each new place, not for each job.
void PackedPlaces::merge_packed(std::span<const Place> places) {
  if (!odd_->removed.empty()) repack();
  PackedPlaces merged;
  auto next = places.begin();
  for (Position at = front_; at.run < bytes_.size(); at.passed = 0) {
    const Run run = read(at.run);
    const auto job_at = [&](std::uint64_t place) { return Place{place, place - run.behind}; };
    auto first = at.place + run.step;  // The place of the first job that is not copied yet.
    auto left = run.count - at.passed;
    at.place += run.step * left;
    for (; next != places.end() && *next < job_at(at.place); ++next) {
      auto before = next->place > first ? (next->place - first + run.step - 1) / run.step : 0;
      if (job_at(first + before * run.step) < *next) ++before;
      merged.append(job_at(first), run.step, before);
      merged.append(*next, 0, 1);
      first += before * run.step;
      left -= before;
    }
    merged.append(job_at(first), run.step, left);
  }
  for (; next != places.end(); ++next) merged.append(*next, 0, 1);
  merged.odd_ = std::move(odd_);
  merged.size_ = size_ + places.size();
  *this = std::move(merged);
}

// Takes time for each run and each mark, not for each job. `dropped` gets the marked jobs.
void PackedPlaces::repack(std::vector<Place>* dropped) {
  auto [back, removed] = std::move(odd_.edit());
  for (const Place& place : back) {
    if (dropped != nullptr && removed.contains(place.job)) dropped->push_back(place);
  }
  std::erase_if(back, [&marks = removed](const Place& place) { return marks.contains(place.job); });
  PackedPlaces packed;
  for (Position at = front_; at.run < bytes_.size(); at.passed = 0) {
    const Run run = read(at.run);
    auto next = at.place + run.step - run.behind;  // the first job that is not copied yet
    auto left = run.count - at.passed;
    at.place += run.step * left;
    const auto last = at.place - run.behind;
    const auto step = std::max<std::uint64_t>(run.step, 1);
    for (auto mark = removed.lower_bound(next); mark != removed.end() && *mark <= last; ++mark) {
      // A job of another run can have a number between two jobs of this run.
      if (*mark < next || (*mark - next) % step != 0) continue;
      const auto before = (*mark - next) / step;
      if (dropped != nullptr) dropped->push_back({*mark + run.behind, *mark});
      packed.append({next + run.behind, next}, step, before);
      left -= before + 1;
      next = *mark + step;
    }
    packed.append({next + run.behind, next}, step, left);
  }
  if (!back.empty()) packed.odd_.edit().back = std::move(back);
  packed.size_ = size_;
  *this = std::move(packed);
}

Place PackedPlaces::take_first() {
  if (odd_ && !odd_->back.empty()) return odd_.edit().back.extract(odd_->back.begin()).value();
  const Place first = pass(front_);
  if (2 * front_.run > bytes_.size()) {
    bytes_.erase(bytes_.begin(), bytes_.begin() + static_cast<std::ptrdiff_t>(front_.run));
    if (bytes_.capacity() > 4 * (bytes_.size() + kLongestRun)) bytes_.shrink_to_fit();
    last_run_ = bytes_.empty() ? 0 : last_run_ - front_.run;
    front_.run = 0;
  }
  return first;
}

}  // namespace headrace::job
