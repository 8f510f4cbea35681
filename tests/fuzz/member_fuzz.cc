// Messages of any kind to one of three members, from the others, from strangers, or in its own
// name:
//
//   [who and when, size / 256, size % 256, message]...
//
// The members go on, keep within bounds, and agree again.
#include <algorithm>
#include <cstdint>

#include "core/base/check.h"
#include "headrace/limits/membership.h"
#include "tests/unit/member/cluster.h"

using namespace headrace;
using namespace std::chrono_literals;

namespace {

constexpr std::size_t kNodes = 3;
constexpr std::size_t kMessages = 256;
// Whoever gives out the last incarnations that there are leaves none to the node itself.
constexpr Incarnation kUsedUp = limits::kIncarnations - 1'000;

test::Cluster::Options options_of(std::size_t place) {
  return test::joins({(place + 1) % kNodes, (place + 2) % kNodes});
}

void feed(test::Cluster& cluster, BytesView input) {
  for (std::size_t count = 0; input.size() > 3 && count < kMessages; ++count) {
    const auto byte = [&](std::size_t at) { return static_cast<unsigned char>(input[at]); };
    const auto who = byte(0) % (kNodes + 1);
    const auto wait = byte(0) / (kNodes + 1) * 10ms;
    const auto size = std::min<std::size_t>(byte(1) << 8 | byte(2), input.size() - 3);
    // A buffer of its own size, so that a step past its end shows.
    const Bytes message(input.substr(3, size));
    input.remove_prefix(3 + size);
    const auto from = who < kNodes ? cluster[who].id : NodeId::from_halves(5, 5);
    if (const auto decoded = wire::decode_member(message)) {
      const auto again = wire::decode_member(wire::encode_member(*decoded));
      HEADRACE_CHECK(again.has_value());
      HEADRACE_CHECK(*again == *decoded);
    }
    const auto sent = cluster.sent;
    cluster.receive(0, from, message);
    HEADRACE_CHECK(cluster.sent - sent < 1'000);
    cluster.run(wait);
  }
}

bool used_up(test::Cluster& cluster) {
  for (std::size_t viewer = 0; viewer < kNodes; ++viewer) {
    for (std::size_t place = 0; place < kNodes; ++place) {
      if (cluster[viewer].above >= kUsedUp || cluster[viewer].incarnation >= kUsedUp) return true;
      const MemberRecord* member = cluster[viewer]->find(cluster[place].id);
      if (member != nullptr && member->life->incarnation >= kUsedUp) return true;
    }
  }
  return false;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  test::Cluster cluster(1);
  for (std::size_t place = 0; place < kNodes; ++place) cluster.start(place, options_of(place));
  HEADRACE_CHECK(cluster.run_until(10s, [&] { return cluster.agreed(); }));
  feed(cluster, BytesView(reinterpret_cast<const char*>(data), size));
  if (used_up(cluster)) return 0;
  cluster.run(10s);
  if (used_up(cluster)) return 0;
  // False bytes last until the next true ones.
  for (std::size_t place = 0; place < kNodes; ++place) {
    cluster.set_advert(place, "afterwards, of " + std::to_string(place));
  }
  HEADRACE_CHECK(cluster.run_until(600s, [&] { return cluster.agreed(); }));
  return 0;
}
