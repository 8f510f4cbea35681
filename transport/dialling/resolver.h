// Resolver: looks up host names, each on its own thread. A silent name server blocks a lookup for
// half a minute. libzmq would resolve on the thread that carries a lane, and again at each redial,
// so libzmq gets only numeric addresses.
//
// Owned and called by one thread. Nothing blocks. A lookup cannot be cancelled, so it may outlive
// the Resolver, and its result is then discarded. At most kAtATime lookups run at once. A further
// name is looked up when the caller asks again. Names beyond limits::kMembers get no address.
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
  static constexpr std::size_t kAddresses = 16;  // The most addresses kept for one name.
  // How long an answer is cached. A restarted container has a new address, and waits 5 s for its workers.
  static constexpr Millis kFresh{1'000};

  using Hosts = std::vector<std::string>;  // Numeric addresses, IPv4 first.
  // May block. The default is the system's resolver.
  using LookUp = std::function<Hosts(const std::string& name)>;

  // `answered` is called on any thread when a lookup ends, but never after the destructor.
  explicit Resolver(std::function<void()> answered, LookUp look_up = {});
  ~Resolver();
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;

  // Returns the latest answer: nothing before the first, and an empty list for an unknown host. A
  // caller whose dial fails should call again, and so learns of a changed address.
  std::optional<Hosts> addresses(const std::string& name);
  static Hosts ask_system(const std::string& name);  // Blocks, and uses no cache.

 private:
  struct Shared;
  std::shared_ptr<Shared> shared_;
};

}  // namespace headrace::transport
