#include "core/peer/member_security.h"

namespace headrace {
namespace {

std::string next_upgrade_step(trust::Mode mode) {
  if (mode == trust::Mode::kPlain) return "restart it with a credential and --insecure --migrate";
  if (mode == trust::Mode::kPlainMigrating)
    return "open its third port and restart it without --insecure";
  return "restart it without --migrate";
}

}  // namespace

void MemberSecurity::on_advert(const MemberRecord& member, const NodeAdvert& advert) {
  const Incarnation incarnation = member.life->incarnation;
  const auto [known, is_new] = known_.try_emplace(member.id());
  if (!is_new && known->second.incarnation == incarnation) return;
  known->second = {incarnation, advert.security, std::string(advert.credential)};
  if (advert.security >= node_.config.security) return;
  node_.turn.note(LogCode::warning("security.member_behind"),
                  "the cluster is not secure yet, because node " + member.about().name +
                      " is still in the mode " + std::string(trust::mode_name(advert.security)) +
                      "; " + next_upgrade_step(advert.security));
}

void MemberSecurity::describe(Member& row) const {
  const PeerConfig& config = node_.config;
  const auto known = known_.find(row.id);
  if (row.id == config.id) {
    row.security = trust::mode_name(config.security);
    row.credential = config.credential;
  } else if (known != known_.end() && known->second.incarnation == row.incarnation) {
    row.security = trust::mode_name(known->second.mode);
    row.credential = known->second.credential;
  } else if (config.security != trust::Mode::kPlain) {
    row.security = "unknown";
  }
}

}  // namespace headrace
