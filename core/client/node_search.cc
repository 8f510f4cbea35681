#include "core/client/node_search.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "core/base/reason.h"
#include "core/client/frame_writer.h"
#include "core/wire/call.h"
#include "core/wire/kinds.h"

namespace headrace::client {
namespace {

constexpr Millis kHeadStart{250};
// How long the other nodes may take to do better. The second time applies if a better node is
// known to exist.
constexpr Millis kLookForSet{250};
constexpr Millis kWaitForSet{2000};
// No call of a Session gets this number, so a late second answer is ignored there.
constexpr std::uint64_t kSearchHello = std::uint64_t{1} << 62U;

// The channel's messages for these two codes give advice that suits only a single endpoint.
std::string reason_for_endpoint(const Error& failure) {
  if (failure.code == Code::kTimeout) return "no answer in time";
  if (failure.code == Code::kUnreachable && failure.reason != Reason::kOtherVersion)
    return "cannot connect";
  return failure.message;
}

}  // namespace

Result<void> check_version(const wire::FrameReader& frame, const std::string& node) {
  if (!frame.is_of_other_version()) return {};
  return fail(Code::kUnreachable, Reason::kOtherVersion,
              wire::version_conflict(node, frame.release(), "this program", wire::Release::own()));
}

NodeSearch::NodeSearch(MonoTime now, SearchPlan plan)
    : plan_(std::move(plan)), began_(now), failures_(plan_.order.size()) {}

MonoTime NodeSearch::start_of(std::size_t attempt) const {
  if (found_ || ended_ >= attempt) return began_;
  // Even the last node gets half of the timeout.
  const auto count = static_cast<Millis::rep>(plan_.order.size());
  const auto head_start = std::min(kHeadStart, plan_.timeout / (2 * count));
  return began_ + head_start * static_cast<Millis::rep>(attempt);
}

Bytes NodeSearch::hello_frame() const {
  FrameWriter writer;
  writer.write_hello(kSearchHello, {plan_.user, plan_.rule.set(), plan_.revocations});
  return writer.lane(wire::Lane::kControl).take();
}

std::optional<Result<Greeting>> NodeSearch::greeting_in(BytesView frame) {
  wire::FrameReader reader(frame);
  if (const auto same = check_version(reader, "that node"); !same) return fail(same.error());
  while (const auto message = reader.next()) {
    wire::Reader in(*message);
    in.array(UINT32_MAX);
    wire::AnswerMessage reply;
    if (in.u64() != wire::number(wire::Kind::kAnswer) || !decode(in, reply)) continue;
    if (reply.call != kSearchHello || reply.code != 0) continue;
    if (Greeting greeting; call::from_body(reply.body.inlined, {}, greeting)) return greeting;
  }
  return std::nullopt;
}

void NodeSearch::record(MonoTime now, std::size_t attempt, Result<Greeting> outcome) {
  if (over_) return;
  const auto fit = [this](const Greeting& node) { return plan_.rule.fit(node); };
  const auto is_named = [this](std::size_t endpoint) { return pin_at(endpoint).is_zero(); };
  const auto rank = [&](std::size_t endpoint, const Greeting& node) {
    return std::pair(is_named(endpoint) && fit(node) != OwnerRule::Fit::kRefused, fit(node));
  };
  const std::size_t at = plan_.order[attempt];
  if (is_named(at)) ++named_ended_;
  if (!outcome) {
    failures_[attempt] = outcome.error();
  } else if (!is_named(at) && outcome->id != pin_at(at)) {
    failures_[attempt] = {Code::kNotFound, "another node has this address now"};
  } else if (!plan_.cluster.empty() && outcome->cluster != plan_.cluster) {
    failures_[attempt] = {Code::kForbidden, "the node belongs to cluster '" + outcome->cluster +
                                                "', not '" + plan_.cluster + "'"};
  } else if (!found_ || rank(at, *outcome) > rank(found_->endpoint, found_->greeting)) {
    const bool set_exists = outcome->outside_set || fit(*outcome) == OwnerRule::Fit::kRefused;
    // If this node needed seconds to answer, a better one may be just as far away.
    const bool waits_long = set_exists || now - began_ > kWaitForSet;
    settle_at_ = now + (waits_long ? kWaitForSet : kLookForSet);
    if (now <= deadline()) settle_at_ = std::min(deadline(), settle_at_);
    found_ = FoundNode{plan_.order[attempt], std::move(*outcome)};
  }
  over_ = ++ended_ == plan_.order.size();
  if (over_ || !found_) return;
  const auto [named, best] = rank(found_->endpoint, found_->greeting);
  const bool preferred = best == OwnerRule::Fit::kPreferred;
  const bool only_pins_left =
      std::cmp_equal(named_ended_, std::ranges::count_if(plan_.order, is_named));
  over_ = only_pins_left ? named || preferred : named && preferred;
}

Result<FoundNode> NodeSearch::result() const {
  if (found_) return *found_;
  std::string reasons;
  bool all_refuse = true, all_differ = true;
  for (std::size_t attempt = 0; attempt < failures_.size(); ++attempt) {
    const auto& failure = failures_[attempt];
    if (!failure) continue;
    all_refuse = all_refuse && failure->code == Code::kForbidden;
    all_differ = all_differ && failure->reason == Reason::kOtherVersion;
    reasons += (reasons.empty() ? "" : ", ") + plan_.endpoints[plan_.order[attempt]] + " (" +
               reason_for_endpoint(*failure) + ")";
  }
  const std::string unusable = "this client cannot use any of its nodes: " + reasons;
  if (all_refuse) return fail(Code::kForbidden, unusable);
  if (all_differ) return fail(Code::kUnreachable, Reason::kOtherVersion, unusable);
  return fail(Code::kUnreachable,
              "no node can be reached: " + reasons +
                  "; check the addresses, and that one of the nodes is running, with --lan if "
                  "it is on another machine");
}

}  // namespace headrace::client
