#include "core/schedule/exchange.h"

#include <span>

#include "core/wire/settings.h"

namespace headrace::schedule {
namespace {

constexpr Millis kAskInTurn{2'000};
constexpr std::size_t kMarksAtOnce = 256;  // About 40 kB, and at most 800 kB.

}  // namespace

bool Exchange::set_there(const NodeId& node, bool there) {
  if (!there) {
    asked_.erase(node);
    return others_.erase(node) > 0;
  }
  const auto [at, is_new] = others_.try_emplace(node);
  if (is_new) ask_soon(at->second, {});
  return is_new;
}

std::optional<NodeId> Exchange::lowest() const {
  return others_.empty() ? std::nullopt : std::optional(others_.begin()->first);
}

void Exchange::set_digest(std::uint64_t digest) {
  digest_ = digest;
  for (auto& [node, other] : others_) {
    if (!other.again) continue;
    other.has = std::min(other.has, *other.again);
    other.again.reset();
    ask_soon(other, {});
  }
}

void Exchange::ask_soon(Other& other, MonoTime at) {
  other.ask_at = at;
  ask_at_ = std::min(ask_at_, at);
}

void Exchange::begin_round(MonoTime now) {
  ++round_;
  round_until_ = now + kLongestRound;
  for (auto& [node, other] : others_) ask_soon(other, now);
}

bool Exchange::end_round(MonoTime now) {
  const auto has_told = [&](const auto& other) { return other.second.answered == round_; };
  if (!round_until_ || (now < *round_until_ && !std::ranges::all_of(others_, has_told)))
    return false;
  round_until_.reset();
  return true;
}

void Exchange::compare_records(MonoTime now) {
  for (auto& [node, other] : others_) {
    other.comparing = other.digest != digest_;
    if (other.comparing) ask_soon(other, now);
  }
}

bool Exchange::records_agree(MonoTime now, MonoTime since) const {
  const auto agrees_or_is_silent = [&](const auto& one) {
    const Other& other = one.second;
    return other.digest == digest_ || now >= std::max(since, other.answered_at) + kSilence;
  };
  return now >= since + kLongestRound || std::ranges::all_of(others_, agrees_or_is_silent);
}

void Exchange::receive(Turn& turn, const NodeId& from, wire::Kind kind, wire::Reader& in) {
  const auto other = others_.find(from);
  if (other == others_.end())
    return;  // The sender is not known to be online, so this node may still be firing in its place.
  if (AskMarks ask; kind == AskMarks::kKind && read_message(in, ask)) {
    asked_[from] = ask;
    hears_.has(from, ask.after);
  }
  if (TellMarks tell; kind == TellMarks::kKind && read_message(in, tell))
    on(turn, from, other->second, tell);
}

void Exchange::on(Turn& turn, const NodeId& from, Other& other, const TellMarks& tell) {
  for (const Mark& mark : tell.marks) {
    if (!hears_.mark(mark)) other.again = std::min(other.has, other.again.value_or(other.has));
  }
  if (tell.number == 0) return;
  other.digest = tell.digest;
  other.answered_at = turn.mono;
  if (tell.after != other.has) return;
  other.has = tell.through;
  if (tell.more) return ask_soon(other, turn.mono);
  const bool comparing = std::exchange(other.comparing, false);
  if (tell.digest == digest_) {
    other.answered = std::max(other.answered, tell.number);
    if (!other.again) hears_.complete(turn.wall, from);
  } else if (round_until_ || comparing) {
    hears_.differs(turn.mono, from);
  }
  if (!round_until_ || other.answered == round_) other.ask_at = kNever;
}

TellMarks Exchange::page(const AskMarks& ask) const {
  TellMarks tell{.number = ask.number, .after = ask.after, .through = ask.after, .digest = digest_};
  const auto& all = marks_.by_serial();
  auto at = all.upper_bound(ask.after);
  for (; at != all.end() && tell.marks.size() < kMarksAtOnce; ++at) {
    tell.marks.push_back(*at->second);
    tell.through = at->first;
  }
  tell.more = at != all.end();
  return tell;
}

void Exchange::ask_those_due(Turn& turn) {
  if (turn.mono >= in_turn_at_ && !others_.empty()) {
    in_turn_at_ = turn.mono + kAskInTurn;
    const auto behind = others_.upper_bound(in_turn_);
    auto& [node, other] = behind == others_.end() ? *others_.begin() : *behind;
    in_turn_ = node;
    ask_soon(other, turn.mono);
  }
  if (turn.mono < ask_at_) return;
  ask_at_ = kNever;
  for (auto& [node, other] : others_) {
    if (other.ask_at <= turn.mono) {
      turn.send(node, wire::Lane::kControl, to_message(AskMarks{round_, other.has}));
      other.ask_at = turn.mono + (round_until_ ? kAskAgain : kAskInTurn);
    }
    ask_at_ = std::min(ask_at_, other.ask_at);
  }
}

void Exchange::end_turn(Turn& turn, const After& stored) {
  auto news = marks_.take_news();
  for (std::size_t i = 0; i < news.size() && !others_.empty(); i += kMarksAtOnce) {
    const auto some = std::span(news).subspan(i, std::min(kMarksAtOnce, news.size() - i));
    const auto message = to_message(TellMarks{.marks = {some.begin(), some.end()}});
    for (const auto& other : others_)
      turn.send(other.first, wire::lane_of(message), message, stored);
  }
  for (const auto& [node, ask] : std::exchange(asked_, {})) {
    const auto message = to_message(page(ask));
    turn.send(node, wire::lane_of(message), message, stored);
  }
  if (digest_ != 0) ask_those_due(turn);
}

MonoTime Exchange::next_timer() const {
  if (digest_ == 0 || others_.empty()) return kNever;
  return std::min({ask_at_, in_turn_at_, round_until_.value_or(kNever)});
}

}  // namespace headrace::schedule
