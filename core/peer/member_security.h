// MemberSecurity: the security mode and the credential that each member's advert names. The values
// serve Member rows and warnings, and decide nothing.
//
// Owned by the Peer and used by its thread.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "core/context/node_advert.h"
#include "core/context/node_context.h"
#include "headrace/member.h"

namespace headrace {

class MemberSecurity final {
 public:
  // `node` must outlive this object.
  explicit MemberSecurity(NodeContext& node) : node_(node) {}

  void on_advert(const MemberRecord& member, const NodeAdvert& advert);
  void forget(const NodeId& member) { known_.erase(member); }
  // Another node has sent a frame that names another cluster.
  void on_other_cluster(const NodeId& sender);
  // Sets `security`, `credential`, `key` and `revoked` in a row that has its ID and its incarnation.
  void describe(Member& row) const;

 private:
  struct Known {
    Incarnation incarnation = 0;
    trust::Mode mode = trust::Mode::kPlain;
    std::string credential{};
    std::optional<trust::Key> key{};
  };

  NodeContext& node_;
  std::map<NodeId, Known> known_;
  bool knows_other_cluster_ = false;
};

}  // namespace headrace
