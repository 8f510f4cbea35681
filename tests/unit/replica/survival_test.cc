// The count of survivable losses, and the choice of a host for a recovery.
#include "core/replica/survival.h"

#include <catch2/catch.hpp>

namespace headrace::replica {
namespace {

using call::ReplicaView;

ReplicaView sound_view(std::uint64_t hosts) {
  ReplicaView view{.state = ReplicaView::State::kPrimary};
  for (std::uint64_t i = 0; i < hosts; ++i)
    view.hosts.push_back({.id = NodeId::from_halves(1, i), .voter = true, .in_touch = true});
  return view;
}

ReplicaView survivor_with_log(Term term, Index index) {
  return {
      .state = ReplicaView::State::kElecting, .term = 4, .last_index = index, .last_term = term};
}

}  // namespace

TEST_CASE("A sound set survives the loss of a minority") {
  const std::uint64_t hosts = GENERATE(1U, 2U, 3U, 4U, 5U);
  CHECK(survivable_losses(sound_view(hosts)) == (hosts - 1) / 2);
}

TEST_CASE("A host that a quorum cannot rely on is no spare") {
  ReplicaView view = sound_view(5);
  ReplicaView::Host& host = view.hosts.back();
  SECTION("late") { host.lag_millis = 5'000; }
  SECTION("hung disk") { host.disk_wait_millis = 5'000; }
  SECTION("full disk") { host.full = true; }
  SECTION("learner") { host.voter = false; }
  SECTION("offline") { host.in_touch = false; }
  SECTION("cut off from one other backup") { host.unreached = {view.hosts[3].id}; }
  CHECK(survivable_losses(view) == 1);
}

TEST_CASE("A host with a wrong clock counts for a quorum, but cannot be the whole quorum") {
  ReplicaView view = sound_view(3);
  view.hosts[1].wrong_clock = true;
  CHECK(survivable_losses(view) == 1);
  view.hosts[2].wrong_clock = true;
  CHECK(survivable_losses(view) == 0);
}

TEST_CASE("A recovery prefers a later term to a longer log") {
  const auto longer = survivor_with_log(2, 400);
  const auto later = survivor_with_log(3, 12);
  CHECK(most_recent_log({&longer, &later}) == &later);
  CHECK(most_recent_log({&later, &longer}) == &later);

  auto flawed = later;
  flawed.hosts = {{.damaged = true}};
  CHECK(most_recent_log({&flawed, &later}) == &later);

  auto damaged = survivor_with_log(4, 500);
  damaged.state = ReplicaView::State::kEmpty;
  CHECK(most_recent_log({&damaged, &longer}) == &longer);
  const ReplicaView opening{.state = ReplicaView::State::kElecting};
  CHECK(most_recent_log({&damaged, &opening}) == nullptr);
}

}  // namespace headrace::replica
