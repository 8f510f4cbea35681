// The sockets of the beacon: one datagram to all who are near, and theirs back.
//
// By IPv4 multicast to 239.255.74.20 and broadcast, on each interface: some networks carry only one
// of them. By IPv6, for machines that have nothing else, multicast to ff12::7420 on each link. Many
// nodes of one machine share the port, each hears all, itself too. On loopback nothing leaves the
// machine and nothing from outside is taken; on the LAN loopback is left out, so that an address
// that only this machine can dial is not told to others.
//
// Owned and called by one thread; nothing blocks. What a send means: no more than that it was
// tried.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/metric_list.h"
#include "headrace/bytes.h"
#include "headrace/error.h"
#include "transport/system/forks.h"
#include "transport/system/interfaces.h"

namespace headrace::transport {

inline constexpr std::uint16_t kBeaconPort = 7420;

enum class BeaconReach : std::uint8_t { kLoopback, kLan, kLanByIpv6 };

struct BeaconStats {
  std::uint64_t sent = 0;       // datagrams, to each interface one or two
  std::uint64_t unsent = 0;     // refused by the kernel: no route, a full queue
  std::uint64_t strangers = 0;  // dropped: from where this beacon does not reach

  void metrics(MetricList& out) const;
};

class Beacon final {
 public:
  // kInUse: a program that does not share holds the port. kFull: no descriptor is left.
  static Result<Beacon> open(std::uint16_t port, BeaconReach reach);
  ~Beacon();
  Beacon(Beacon&& other) noexcept;
  Beacon& operator=(Beacon&&) = delete;

  // Readable when take() has something.
  int fd() const { return fd_; }

  // Reads anew which interfaces there are. open() does it; call it now and then.
  void look_around();
  void send(BytesView packet);

  struct Datagram {
    Bytes bytes;         // at most wire::kBeaconBytes and one more
    std::string source;  // the numeric address it came from; a link-local one with its interface
  };
  // The next one that waits; nothing if none does.
  std::optional<Datagram> take();
  // The last datagram that take() has dropped for being out of reach, since the last call.
  std::optional<Datagram> take_stranger() { return std::exchange(stranger_, std::nullopt); }

  const std::vector<Interface>& reached() const { return interfaces_; }
  const BeaconStats& stats() const { return stats_; }

 private:
  Beacon(int fd, std::uint16_t port, BeaconReach reach) : fd_(fd), port_(port), reach_(reach) {
    not_for_children_.push_back(NotForChildren::descriptor(fd));
  }
  bool by_ipv6() const { return reach_ == BeaconReach::kLanByIpv6; }
  bool reaches(const Interface& interface) const;
  void join(const Interface& interface);
  void leave(const Interface& gone);
  void multicast(BytesView packet, const Interface& from);
  template <typename Address>
  void send_to(BytesView packet, const Address& to);

  int fd_;
  std::vector<int> members_;  // sockets that have joined for it: one may join on 20 interfaces only
  std::vector<NotForChildren> not_for_children_;  // all of these
  std::uint16_t port_;
  BeaconReach reach_;
  std::vector<Interface> interfaces_;
  BeaconStats stats_;
  std::optional<Datagram> stranger_;
};

}  // namespace headrace::transport
