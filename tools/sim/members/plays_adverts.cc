// Adverts: how what one member states reaches all.
#include "core/wire/codec.h"
#include "headrace/limits/messages.h"
#include "tools/sim/members/plays.h"
#include "tools/sim/members/plays_common.h"

namespace headrace::sim {

using namespace std::chrono_literals;

namespace {

// As `count` registrations are stated, and one more in their midst.
Bytes registrations(std::uint64_t version, std::size_t count, bool one_more) {
  Bytes bytes;
  wire::Writer out(bytes);
  out.array(2).u64(version).array(2 * (count + (one_more ? 1 : 0)));
  for (std::size_t i = 0; i < count; ++i) {
    const auto number = std::to_string(100'000 + i);
    out.text("plant.line-" + number + ".temperature-c").u64(1);
    if (one_more && i == count / 2) out.text("plant.line-" + number + ".vibration-g").u64(1);
  }
  return bytes;
}

// Until everybody has it.
double spread(MemberWorld& world, Place place, const Bytes& advert) {
  world.watch.reset(world.now());
  const auto start = world.now();
  world.set_advert(place, advert);
  Place viewer = 0;
  const bool spread = world.run_until(60s, [&] {
    while (viewer < world.size() && world[viewer].advert(world.id(place)) == advert) ++viewer;
    return viewer == world.size();
  });
  return spread ? seconds(world.now() - start) : 60;
}

}  // namespace

MemberFigures play_large_advert(MemberWorld& world) {
  // Each member keeps a copy: of ten thousand they would not fit.
  const std::size_t count = large(world) ? 1'000 : 10'000;
  settle(world);
  const Place place = pick(world, 1).front();
  const double slow = seconds(world.profile().gossip_interval) / 0.2;
  const double whole = spread(world, place, registrations(1, count, false));
  const auto largest = static_cast<double>(world.watch.largest());
  world.run(5s);
  const double change = spread(world, place, registrations(2, count, true));
  const auto each = static_cast<double>(world.watch.advert_bytes()) / world.size();
  return {
      {"all have the whole after", "s", whole, 10 * slow},
      {"largest message", "kB", largest / 1e3, limits::kFrameBytes / 1e3},
      {"all have the change after", "s", change, (world.size() <= 50 ? 1 : 2) * slow},
      {"sent for the change, for each member", "B", each, 1'000},
  };
}

}  // namespace headrace::sim
