#include "nodes/daemon/status/revocation_check.h"

#include <algorithm>
#include <array>

#include "core/rows/hosts.h"
#include "nodes/daemon/status/status_troubles.h"

namespace headrace::status {
namespace {

RevocationState state_of_live_node(const SurveyedNode& node,
                                   const std::vector<trust::Certificate>& revoked) {
  using Kind = RevocationState::Kind;
  const auto row = [&](Kind kind, std::string detail = {}) {
    return RevocationState{node.member.id, display_name(node.member), kind, std::move(detail)};
  };
  const auto& report = node.security;
  if (!node.report) return row(Kind::kSilent, "does not answer");
  if (!report || report->authorities.empty())
    return row(Kind::kLacking, "has no credential, and admits anyone");
  const bool has_all = std::ranges::all_of(revoked, [&](const trust::Certificate& one) {
    return report->has_revoked(trust::SecurityReport::fingerprint(one.key));
  });
  if (!has_all) return row(Kind::kLacking, "lacks the revocation");
  if (report->not_saved.empty()) return row(Kind::kConfirmed);
  return row(Kind::kNotSaved, "could not save the revocation: " + report->not_saved);
}

}  // namespace

std::string_view to_string(RevocationState::Kind kind) {
  constexpr std::array<std::string_view, 8> kNames{"confirmed", "revoked", "other_key",
                                                   "no_stores", "lacking", "not_saved",
                                                   "silent",    "offline"};
  return kNames.at(static_cast<std::size_t>(kind));
}

std::vector<RevocationState> check_revocation(const Survey& survey,
                                              const std::vector<trust::Certificate>& revoked,
                                              bool by_name) {
  using Kind = RevocationState::Kind;
  std::vector<RevocationState> rows;
  for (const SurveyedNode& node : survey.nodes) {
    const Member& member = node.member;
    if (by_name && member.credential == revoked.back().name && !member.key.empty() &&
        !member.revoked) {
      rows.push_back(
          {member.id, display_name(member), Kind::kOtherKey,
           "has another credential of that name; to revoke that one too, run: headrace revoke -- " +
               member.key});
      continue;
    }
    if (!is_live(member)) continue;
    // A node that has answered with another credential of that name must confirm like any other.
    const bool is_cut_off = !node.report && member.revoked;
    // The node of a replica set ends with its host's credential, and starts again at another host.
    if (is_cut_off && is_replica_set(survey, member.id)) continue;
    rows.push_back(is_cut_off ? RevocationState{member.id, display_name(member), Kind::kRevoked}
                              : state_of_live_node(node, revoked));
    rows.back().leaf = member.leaf;
  }
  // The node of a replica set starts with the revocations of its host.
  for (const OwnerInfo& owner : survey.owners) {
    const SurveyedNode* node = find_node(survey, owner.id);
    if (std::ranges::count(rows, owner.id, &RevocationState::id) > 0 ||
        is_replica_set(survey, owner.id))
      continue;
    const bool is_cut_off = is_revoked(survey, owner) || (node != nullptr && node->member.revoked);
    rows.push_back(is_cut_off
                       ? RevocationState{owner.id, owner.name, Kind::kRevoked}
                       : RevocationState{owner.id, owner.name, Kind::kOffline, "is offline"});
  }
  const auto asked = std::ranges::find(rows, survey.asked, &RevocationState::id);
  if (!survey.owners_known && !survey.owners.empty() && asked != rows.end() &&
      !asked->is_missing()) {
    asked->kind = Kind::kNoStores;
    asked->detail =
        "reaches no data directory, so it cannot list those that are offline; name a node that has "
        "one with --node";
  }
  std::ranges::stable_sort(rows, {}, &RevocationState::name);
  return rows;
}

}  // namespace headrace::status
