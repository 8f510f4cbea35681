// NodeReach: which backups reach the set's node, whose ports differ from the ports of its host.
#pragma once

#include <algorithm>
#include <map>

#include "core/replica/messages.h"

namespace headrace::replica {

class NodeReach final {
 public:
  // Call it in each turn for each backup. `is_expected`: the node is open, and the backup is a
  // voter that is in touch.
  void expect(MonoTime now, const NodeId& host, bool is_expected) {
    if (is_expected) {
      heard_at_.try_emplace(host, Lanes{now, now});
    } else {
      heard_at_.erase(host);
    }
  }
  void on_probe(MonoTime now, const NodeId& host, Probe::Way way) {
    const auto at = heard_at_.find(host);
    if (at == heard_at_.end()) return;
    (way == Probe::Way::kToNodeData ? at->second.data : at->second.control) = now;
  }
  // Whether the probes of that backup have been missing on one lane for so long.
  bool misses(MonoTime now, const NodeId& host, Millis span) const {
    const auto at = heard_at_.find(host);
    return at != heard_at_.end() && now >= std::min(at->second.control, at->second.data) + span;
  }

 private:
  struct Lanes {
    MonoTime control{}, data{};
  };

  std::map<NodeId, Lanes> heard_at_;
};

}  // namespace headrace::replica
