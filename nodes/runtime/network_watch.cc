#include "nodes/runtime/network_watch.h"

#include <algorithm>

namespace headrace::runtime {
namespace {

constexpr Millis kReadAddressesEvery{5'000};

}  // namespace

void NetworkWatch::start(MonoTime now) {
  if (transport_.control_endpoint().is_wildcard()) look_at_ = now + kReadAddressesEvery;
}

bool NetworkWatch::tick(MonoTime now) {
  const auto starved = transport_.stats().starved;
  if (std::exchange(starved_, starved) == 0 && starved > 0) {
    log_(LogCode::warning("network.out_of_descriptors"),
         "out of file descriptors: closing the least recently used connections to open new ones; "
         "raise the limit of open files (ulimit -n)");
  }
  if (now < look_at_) return false;
  look_at_ = now + kReadAddressesEvery;
  return update_place();
}

// A machine's addresses change with a new DHCP lease, a cable or another network.
bool NetworkWatch::update_place() {
  auto place = place_of(transport_.control_endpoint(), transport_.data_endpoint());
  if (place == place_) return false;
  auto lost = place_.hosts;
  std::erase_if(lost, [&](const auto& host) { return std::ranges::count(place.hosts, host) > 0; });
  if (!lost.empty()) transport_.lost_addresses(lost);
  if (place.control_endpoint != place_.control_endpoint) {
    log_(LogCode::info("network.address_changed"),
         "others reach this node at " + place.control_endpoint + " now");
  }
  place_ = std::move(place);
  return true;
}

}  // namespace headrace::runtime
