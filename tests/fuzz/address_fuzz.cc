// Any text as a list of addresses. Completing an address twice changes nothing, and an accepted
// address can be written and parsed again.
#include <cstdint>

#include "core/base/check.h"
#include "core/base/pinned_address.h"
#include "transport/address.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace headrace::transport;
  const auto addresses = split_addresses({reinterpret_cast<const char*>(data), size});
  HEADRACE_CHECK(!addresses.empty());
  for (const std::string& typed : addresses) {
    HEADRACE_CHECK(typed.find(',') == std::string::npos);
    const auto pinned = headrace::PinnedAddress::split(typed);
    const auto reread = headrace::PinnedAddress::split(pinned.text());
    HEADRACE_CHECK(reread.node == pinned.node && reread.address == pinned.address);
    const auto endpoint = parse_address(typed);
    if (!endpoint) continue;
    const std::string complete = complete_address(typed);
    HEADRACE_CHECK(complete_address(complete) == complete);
    const auto again = parse_address(endpoint->text());
    HEADRACE_CHECK(again && again->text() == endpoint->text());
  }
  return 0;
}
