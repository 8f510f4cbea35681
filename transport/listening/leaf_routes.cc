#include "transport/listening/leaf_routes.h"

namespace headrace::transport {

LinkId LeafRoutes::open(const RoutingId& leaf) {
  const LinkId link{next_link_++};
  routes_.emplace(link, leaf);
  return link;
}

Put LeafRoutes::put(Acceptor& acceptor, LinkId link, Lane lane, Bytes& frame) {
  const auto route = routes_.find(link);
  if (route == routes_.end()) return Put::kNoRoute;
  const Put outcome = put_frame_to(acceptor.router(lane), route->second, frame);
  if (outcome == Put::kFull) full_.emplace_back(link, lane);
  return outcome;
}

void LeafRoutes::tell_room(MonoTime now, bool signalled, TransportEvents& events) {
  if (full_.empty() || (!signalled && now < retry_at_)) return;
  retry_at_ = now + kRetryAfter;
  for (const auto& [link, lane] : std::exchange(full_, {})) {
    if (routes_.contains(link)) events.on_room(link, lane);
  }
}

}  // namespace headrace::transport
