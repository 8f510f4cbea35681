// EventChoice: to which destinations of a selective route one event goes: those with a condition
// that holds, and of each group the member with the least to do.
//
// Owned by EventSender. Keeps its memory from event to event; no condition is evaluated twice for
// one event.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "core/event/route.h"
#include "core/wire/event_extras.h"
#include "headrace/bytes.h"

namespace headrace {

class EventChoice final {
 public:
  struct Chosen {
    NodeId node;
    std::vector<BytesView> groups;  // for which it was chosen; views into the route
  };
  // What a node has not dealt with yet, in bytes.
  using Load = std::function<std::size_t(const NodeId&)>;

  // `turn` decides between members with equally much to do. Valid until the next call.
  const std::vector<Chosen>& choose(const Route& route, NodeId self, const SelectorInput& event,
                                    std::uint64_t turn, const Load& load, BytesView verdicts = {});
  const std::vector<Chosen>& chosen() const { return chosen_; }  // by the last call
  // For the event of the last call, which must still exist.
  bool holds(std::uint32_t condition);

 private:
  bool wants(const Route::Wisher& wisher);

  const Route* route_ = nullptr;
  const SelectorInput* event_ = nullptr;
  BytesView verdicts_;
  std::vector<signed char> answers_;  // by condition; -1: not evaluated yet
  std::vector<Chosen> chosen_;
};

}  // namespace headrace
