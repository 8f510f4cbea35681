// LeafRoutes: the links to leaves. A leaf has dialled both ROUTERs under one routing id, so frames
// to that leaf leave through the ROUTERs.
//
// A ROUTER does not tell which of its peers has room again. Full lanes are therefore offered to
// their sender whenever the data ROUTER has signalled anything, and after kRetryAfter at the latest.
//
// Owned by the Transport and called by its thread. Nothing blocks.
#pragma once

#include <unordered_map>
#include <utility>
#include <vector>

#include "transport/listening/acceptor.h"
#include "transport/sockets.h"
#include "transport/transport.h"

namespace headrace::transport {

class LeafRoutes final {
 public:
  static constexpr Millis kRetryAfter{5};

  // The links to leaves are numbered apart from those of the Dealers.
  static bool has(LinkId link) { return static_cast<std::uint64_t>(link) >= kFirstLink; }

  LinkId open(const RoutingId& leaf);
  void close(LinkId link) { routes_.erase(link); }
  const std::unordered_map<LinkId, RoutingId>& routes() const { return routes_; }
  // kNoRoute: the link is closed, or the leaf has no connection on this lane at the moment.
  Put put(Acceptor& acceptor, LinkId link, Lane lane, Bytes& frame);

  Nanos longest_wait() const { return full_.empty() ? Nanos::max() : kRetryAfter; }
  void tell_room(MonoTime now, bool signalled, TransportEvents& events);

 private:
  static constexpr std::uint64_t kFirstLink = std::uint64_t{1} << 63;

  std::unordered_map<LinkId, RoutingId> routes_;
  std::uint64_t next_link_ = kFirstLink;
  std::vector<std::pair<LinkId, Lane>> full_;
  MonoTime retry_at_{};
};

}  // namespace headrace::transport
