#include "core/peer/member_security.h"

#include <algorithm>
#include <utility>

#include "core/trust/revocations.h"
#include "core/trust/shared_authority.h"

namespace headrace {

void MemberSecurity::on_advert(const MemberRecord& member, const NodeAdvert& advert) {
  const Incarnation incarnation = member.life->incarnation;
  const auto [known, is_new] = known_.try_emplace(member.id());
  if (!is_new && known->second.incarnation == incarnation) return;
  // A leaf's connections are only as secure as this node's listener.
  const bool is_leaf = node_.membership.is_leaf(member.id());
  const auto mode = is_leaf ? std::min(advert.security, node_.config.security) : advert.security;
  known->second = {incarnation, mode, std::string(advert.credential), advert.credential_key};
  if (mode >= node_.config.security || node_.config.is_leaf()) return;
  node_.turn.note(LogCode::warning("security.member_behind"),
                  "the cluster is not secure yet, because node " + member.about().name +
                      " is still in the mode " + std::string(trust::mode_name(advert.security)) +
                      "; " + std::string(trust::next_upgrade_step(advert.security)));
}

// At a secure listener, only a node with a certificate of a trusted authority gets this far.
void MemberSecurity::on_other_cluster(const NodeId& sender) {
  if (!trust::listens_securely(node_.config.security) || std::exchange(knows_other_cluster_, true))
    return;
  node_.turn.note(trust::shared_authority_warning("node " + sender.hex()));
}

void MemberSecurity::describe(Member& row) const {
  const PeerConfig& config = node_.config;
  const auto known = known_.find(row.id);
  std::optional<trust::Key> key;
  if (row.id == config.id) {
    row.security = trust::mode_name(config.security);
    row.credential = config.credential;
    key = config.credential_key;
  } else if (known != known_.end() && known->second.incarnation == row.incarnation) {
    row.security = trust::mode_name(known->second.mode);
    row.credential = known->second.credential;
    key = known->second.key;
  } else if (config.security != trust::Mode::kPlain) {
    row.security = "unknown";
  }
  if (!key) return;
  row.key = trust::to_base64(trust::bytes_of(*key));
  row.revoked = config.revocations && config.revocations->contains(*key);
}

}  // namespace headrace
