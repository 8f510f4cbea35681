// LeafSeeds: the addresses at which a leaf asks for the list of stores. The leaf asks at each seed
// until a node answers there, and again whenever that answer has become useless.
//
// Part of StoreLinks, and called by its thread.
#pragma once

#include <string>
#include <vector>

#include "core/member/shared.h"
#include "core/wire/leaf.h"

namespace headrace {

class LeafSeeds final {
 public:
  LeafSeeds(Shared& shared, const std::vector<std::string>& endpoints);

  void ping();  // Asks at the seeds that are due.
  void tick();  // Call this once in each Profile::leaf_ping_interval.
  // Returns false if `ack` answers no ping to a seed.
  bool on_ack(const NodeId& from, const wire::LeafAck& ack);
  std::string on_other_version(std::uint64_t token);  // See Membership.
  // The leaf has dropped `store` from its table. That store may return with jobs, and no other store
  // would notice, so the leaf keeps asking at its seeds.
  void on_dropped(const NodeId& store);

  // Each seed has answered, or has had an interval to do so.
  bool have_had_time() const;
  bool is_judged() const { return is_judged_; }  // The silent seeds have been logged.
  bool includes(const NodeId& node) const;
  // See Membership for these two.
  NodeId met_at(const std::string& endpoint) const;
  std::vector<std::string> silent() const;

 private:
  struct Seed {
    std::string endpoint;
    std::uint64_t token = 0;
    NodeId id{};            // The node that has answered last.
    std::string failure{};  // As last logged.
    bool is_dropped = false;
  };

  bool is_due(const Seed& seed) const;
  void log_failure(Seed& seed, const std::string& why);

  Shared& shared_;
  std::vector<Seed> seeds_;
  std::uint64_t ticks_ = 0;
  MonoTime started_at_{};
  bool is_judged_ = false;
};

}  // namespace headrace
