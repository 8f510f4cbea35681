// NetworkWatch: follows the addresses at which other nodes reach this node, and warns when the
// transport runs out of file descriptors. Owned by the Loop and called by its thread.
#pragma once

#include <cstdint>
#include <utility>

#include "nodes/runtime/setup.h"
#include "transport/transport.h"

namespace headrace::runtime {

class NetworkWatch final {
 public:
  // `transport` must outlive this object.
  NetworkWatch(transport::Transport& transport, wire::Description place, Log log)
      : transport_(transport), place_(std::move(place)), log_(std::move(log)) {}

  void start(MonoTime now);
  // Returns true if place() has changed.
  bool tick(MonoTime now);
  MonoTime next_timer() const { return look_at_; }
  const wire::Description& place() const { return place_; }

 private:
  bool update_place();

  transport::Transport& transport_;
  wire::Description place_;
  Log log_;
  MonoTime look_at_ = kNever;
  std::uint64_t starved_ = 0;  // The dials that have found no descriptor.
};

}  // namespace headrace::runtime
