#include "core/turn/receipts.h"

#include <algorithm>

#include "core/base/timers/calls.h"
#include "core/call/calls.h"
#include "headrace/limits/messages.h"

namespace headrace {
namespace {

// The call number of a probe consists of this bit, the stamp and one bit for the lane.
constexpr std::uint64_t kProbeBit = std::uint64_t{1} << 62;
constexpr Millis kBetweenProbes{500};
constexpr Millis kLongestTimeToAnswer{2'500};
constexpr std::size_t kMostRemembered = 1'024;  // Receipts of a lane, and answers to a node.
// Repeating a control message up to this size costs no more than a probe and its answer.
constexpr std::size_t kAsCheapAsProbe = 256;

}  // namespace

Receipts::Stamp Receipts::send(Turn& turn, const NodeId& to, wire::Lane lane, Bytes message) {
  const auto bytes = message.size();
  turn.send(to, lane, std::move(message));
  if (bytes <= kAsCheapAsProbe) return lane == wire::Lane::kData ? next_stamp(turn.mono) : Stamp{};
  const Stamp sent = next_stamp(turn.mono);
  if (!is_linked_(to)) return sent;
  // These probes show that a long transfer advances.
  const auto unprobed = state_of(to, lane).unprobed_bytes += bytes;
  if (unprobed >= limits::kChunkBytes) probe(turn, to, lane);
  return sent;
}

void Receipts::probe(Turn& turn, const NodeId& to, wire::Lane lane, const After& after) {
  LaneState& state = state_of(to, lane);
  state.probed = next_stamp(turn.mono);
  state.unprobed_bytes = 0;
  const auto stamp = static_cast<std::uint64_t>(state.probed.time_since_epoch().count());
  call::Any hello = call::Hello{};
  Bytes message;
  call::encode(message, kProbeBit | stamp << 1 | static_cast<std::uint64_t>(lane), hello, false,
               {});
  turn.send(to, lane, std::move(message), after);
}

bool Receipts::take_answer(MonoTime now, const NodeId& from, std::uint64_t call) {
  if (call >> 62 != 1) return false;
  LaneState& state = state_of(from, static_cast<wire::Lane>(call & 1));
  const Stamp probe{Nanos{(call - kProbeBit) >> 1}};
  state.count_receipts(now);
  if (probe > state.probed || state.receipts.size() >= kMostRemembered) return true;
  state.heard = now;
  // A slow probe has waited behind a message that has only just arrived. That message's answer
  // may need a sync, so the receipt counts later.
  state.receipts.push_back({probe, now + std::min<Nanos>(now - probe, kLongestTimeToAnswer)});
  return true;
}

void Receipts::LaneState::count_receipts(MonoTime now) {
  for (; !receipts.empty() && receipts.front().counts_from <= now; receipts.pop_front())
    passed = std::max(passed, receipts.front().probe);
}

bool Receipts::is_in_transit(MonoTime now, const NodeId& to, wire::Lane lane, Stamp sent) const {
  if (sent == Stamp{} || !is_linked_(to)) return false;
  const auto at = nodes_.find(to);
  if (at == nodes_.end()) return true;
  const LaneState& state = at->second.lanes.at(static_cast<std::size_t>(lane));
  for (const Receipt& receipt : state.receipts) {
    if (receipt.counts_from > now) break;
    if (receipt.probe > sent) return false;
  }
  return state.passed <= sent;
}

bool Receipts::may_repeat(Turn& turn, const NodeId& to, wire::Lane lane, Stamp sent) {
  if (!is_in_transit(turn.mono, to, lane, sent)) return true;
  LaneState& state = state_of(to, lane);
  if (state.probed < sent || state.probed + kBetweenProbes <= turn.mono) probe(turn, to, lane);
  return false;
}

bool Receipts::advances(MonoTime now, const NodeId& to) const {
  const auto at = nodes_.find(to);
  constexpr auto kData = static_cast<std::size_t>(wire::Lane::kData);
  return at != nodes_.end() && now < at->second.lanes[kData].heard + timers::kTransferStall;
}

bool Receipts::on_answer_sent(Turn& turn, const NodeId& to, std::uint64_t call,
                              const After& after) {
  if (!is_linked_(to)) return false;
  auto& answers = nodes_[to].answers;
  if (answers.size() >= kMostRemembered) answers.erase(answers.begin());
  const bool is_first = answers.insert_or_assign(call, next_stamp(turn.mono)).second;
  probe(turn, to, wire::Lane::kData, after);
  return is_first;
}

bool Receipts::may_answer_again(Turn& turn, const NodeId& to, std::uint64_t call) {
  const auto node = nodes_.find(to);
  if (node == nodes_.end()) return true;
  const auto answer = node->second.answers.find(call);
  return answer == node->second.answers.end() ||
         may_repeat(turn, to, wire::Lane::kData, answer->second);
}

}  // namespace headrace
