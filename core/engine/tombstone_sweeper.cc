#include "core/engine/tombstone_sweeper.h"

#include "core/base/timers/calls.h"

namespace headrace {
namespace {

// If a node does not answer, the tombstones of its jobs expire after the longest default retention.
constexpr Millis kKeptWithoutAnswer = job::Retention{}.other_age;

}  // namespace

MonoTime TombstoneSweeper::next_timer(const Now& now) const {
  return reading_ || !inquiries_.empty() ? answer_by_ : owner_.exporter().next_tombstones(now);
}

void TombstoneSweeper::end_turn(Turn& turn) {
  if (turn.mono < next_timer(turn)) return;
  if (!inquiries_.empty()) {
    silent_until_[inquiries_.back().to_ask.back()] = turn.mono + job::kIdKept;
    return proceed(turn);
  }
  reading_ = true;
  owner_.exporter().read_tombstones(turn, [this](Turn& later, std::vector<job::Job> tombstones) {
    reading_ = false;
    begin(later, std::move(tombstones));
  });
}

void TombstoneSweeper::begin(Turn& turn, std::vector<job::Job> tombstones) {
  std::erase_if(silent_until_, [&](const auto& one) { return one.second <= turn.mono; });
  std::map<NodeId, Inquiry> by_node;
  for (auto& one : tombstones) {
    Inquiry& inquiry = by_node[one.extended->travel.went_to];
    inquiry.tombstones.push_back(std::move(one));
  }
  for (auto& [node, inquiry] : by_node) {
    inquiry.retired = where_.is_retired(node);
    inquiry.to_ask = inquiry.retired ? where_.other_owners() : std::vector{node};
    if (std::ranges::all_of(inquiry.to_ask, [&](const auto& one) { return where_.is_there(one); }))
      inquiries_.push_back(std::move(inquiry));
  }
  proceed(turn);
}

// Asks the next question, and finishes the inquiries that need none.
void TombstoneSweeper::proceed(Turn& turn) {
  ++questions_;  // A late answer no longer counts.
  answer_by_ = kNever;
  while (!inquiries_.empty()) {
    Inquiry& inquiry = inquiries_.back();
    if (inquiry.tombstones.empty() || inquiry.to_ask.empty()) {
      owner_.exporter().erase_tombstones(turn, std::move(inquiry.tombstones));
      inquiries_.pop_back();
    } else if (silent_until_.contains(inquiry.to_ask.back())) {
      go_without_answer(turn);
    } else {
      call::FindIds question{inquiry.to_ask.back(), {}, !inquiry.retired};
      for (const auto& one : inquiry.tombstones) question.ids.push_back(one.id);
      answer_by_ = turn.mono + timers::kCallTimeout;
      return calls_.ask<call::FindIds::Found>(
          std::move(question), [this, asked = questions_](Turn& later, const auto& found) {
            if (found && asked == questions_) answered(later, *found);
          });
    }
  }
}

void TombstoneSweeper::answered(Turn& turn, call::FindIds::Found found) {
  Inquiry& inquiry = inquiries_.back();
  std::ranges::sort(found.indexes);
  std::vector<job::Job> unclaimed;
  for (std::size_t i = 0; i < inquiry.tombstones.size(); ++i) {
    if (!std::ranges::binary_search(found.indexes, i))
      unclaimed.push_back(std::move(inquiry.tombstones[i]));
  }
  inquiry.tombstones = std::move(unclaimed);
  inquiry.to_ask.pop_back();
  proceed(turn);
}

void TombstoneSweeper::go_without_answer(const Now& now) {
  Inquiry& inquiry = inquiries_.back();
  std::erase_if(inquiry.tombstones, [&](const job::Job& one) {
    return owner_.time(now) - one.stamp < kKeptWithoutAnswer;
  });
  inquiry.to_ask.pop_back();
}

}  // namespace headrace
