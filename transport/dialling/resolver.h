// Names: looks up the addresses of hosts, each on a thread of its own. A name server that does not
// answer holds up whoever asks it for half a minute, and libzmq would ask it on the thread that
// carries a lane, again at each redial. So libzmq is given numbers only.
//
// Owned and called by one thread; nothing blocks. A lookup can't be broken off: one that is under
// way when this ends goes on by itself and is then forgotten. Limits: kAtATime lookups; further names
// are looked up when they are asked for again. limits::kMembers names are kept, further ones have no
// address.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "headrace/time.h"

namespace headrace::transport {

class Resolver final {
 public:
  static constexpr std::size_t kAtATime = 16;
  static constexpr std::size_t kAddresses = 16;  // of one name
  static constexpr Millis kFresh{10'000};        // an address; then it is asked for again
  static constexpr Millis kMissing{1'000};       // likewise, that there is none

  using Hosts = std::vector<std::string>;  // numeric, the IPv4 ones first
  // May block. The system's by default.
  using LookUp = std::function<Hosts(const std::string& name)>;

  // `answered` is called when there is something new, on any thread, but never after the end of this.
  explicit Resolver(std::function<void()> answered, LookUp look_up = {});
  ~Resolver();
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;

  // As last heard; nothing until there is an answer, an empty list if there is no such host. Whoever
  // dials in vain asks again, and so hears of a new address.
  std::optional<Hosts> addresses(const std::string& name);

 private:
  struct Shared;
  std::shared_ptr<Shared> shared_;
};

}  // namespace headrace::transport
