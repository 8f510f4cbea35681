// The call for metrics through whole nodes: forwarding, and nodes that do not know the call.
#include "tests/unit/call_bytes.h"
#include "tests/unit/peer/peer_world.h"

namespace headrace {
namespace {

CallNumber ask_for_metrics(PeerWorld& w, TestPeer& at, const NodeId& of) {
  const auto call = w.next_call();
  at.peer->ask(w.now, call, call::ReadMetrics{of}, w.now.mono + Millis{30'000});
  return call;
}

std::optional<std::uint64_t> metric_in(const Result<Answer>& answer, std::string_view name) {
  REQUIRE(answer);
  for (const Metric& metric : std::get<std::vector<Metric>>(*answer)) {
    if (metric.name == name) return metric.value;
  }
  return {};
}

}  // namespace

TEST_CASE("a call for metrics is answered by the member that it names") {
  PeerWorld w;
  auto& owner = w.add(1, true);
  auto& guest = w.add(2, false);
  w.meet();
  w.frame(guest, "not a frame");
  const auto of_owner = ask_for_metrics(w, guest, owner.id());
  const auto of_guest = ask_for_metrics(w, owner, guest.id());
  const auto of_itself = ask_for_metrics(w, guest, {});
  w.settle();
  CHECK(metric_in(guest.answers.at(of_owner), "headrace_frames_malformed_total") == 0U);
  CHECK(metric_in(guest.answers.at(of_owner), "headrace_jobs_queued") == 0U);
  CHECK(metric_in(owner.answers.at(of_guest), "headrace_frames_malformed_total") == 1U);
  CHECK_FALSE(metric_in(owner.answers.at(of_guest), "headrace_jobs_queued"));
  CHECK(metric_in(guest.answers.at(of_itself), "headrace_frames_malformed_total") == 1U);
}

TEST_CASE("a call for metrics that was lost is repeated") {
  PeerWorld w;
  auto& one = w.add(1, true);
  auto& other = w.add(2, true);
  w.meet();
  w.loses = [](BytesView message) { return kind_of(message) == call::ReadMetrics::kKind; };
  const auto call = ask_for_metrics(w, one, other.id());
  w.advance(Millis{100});
  REQUIRE_FALSE(one.answers.contains(call));
  w.loses = {};
  REQUIRE(w.until([&] { return one.answers.contains(call); }));
  CHECK(metric_in(one.answers.at(call), "headrace_members_alive") == 2U);
}

}  // namespace headrace
