#include "nodes/daemon/status/status_security.h"

#include <algorithm>
#include <map>
#include <set>

#include "core/base/text.h"
#include "core/rows/hosts.h"
#include "core/trust/mode.h"
#include "nodes/control/replica_survey.h"
#include "nodes/daemon/status/status_troubles.h"
#include "transport/endpoint.h"

namespace headrace::status {
namespace {

std::string first_names(std::vector<std::string> names) {
  constexpr std::size_t kMostNamed = 5;
  std::ranges::sort(names);
  if (const std::size_t count = names.size(); count > kMostNamed) {
    names.resize(kMostNamed);
    names.push_back(std::to_string(count - kMostNamed) + " more");
  }
  return control::listed_names(names);
}

class SecurityFinder final : Finder {
 public:
  SecurityFinder(const Survey& survey, const Criteria& criteria) : Finder(survey, criteria) {
    // The node of a replica set has the credential and the mode of its primary.
    for (const SurveyedNode& node : survey.nodes) {
      if (is_live(node.member) && !is_replica_set(survey, node.member)) nodes_.push_back(&node);
    }
  }

  std::vector<Trouble> find() && {
    check_modes();
    check_authorities();
    check_revocations();
    return std::move(found_);
  }

 private:
  Remedy list_members() const {
    return {"To see each member's mode and credential", command("members --wide")};
  }

  void check_modes() {
    std::map<trust::Mode, std::vector<std::string>> by_mode;
    for (const SurveyedNode* node : nodes_) {
      if (const auto mode = trust::mode_named(node->member.security))
        by_mode[*mode].push_back(display_name(node->member));
    }
    if (by_mode.empty() || by_mode.begin()->first == trust::Mode::kSecure) return;
    const auto& [mode, names] = *by_mode.begin();
    if (mode == trust::Mode::kPlain && by_mode.size() == 1) return note_plain_network();
    found_.push_back({"security.upgrade_unfinished",
                      Severity::kWarning,
                      survey_.cluster,
                      "The upgrade to secure links is unfinished, so the cluster is still open. In "
                      "the earliest mode, " +
                          std::string(trust::mode_name(mode)) + ": " + first_names(names) +
                          ". For each such node, " + std::string(trust::next_upgrade_step(mode)) +
                          '.',
                      {list_members()}});
  }

  void note_plain_network() {
    const bool on_network = std::ranges::any_of(nodes_, [](const SurveyedNode* node) {
      const auto at = transport::Endpoint::parse(node->member.endpoint);
      return at && !at->is_loopback();
    });
    if (!on_network) return;
    found_.push_back({"security.plain_network",
                      Severity::kOk,
                      survey_.cluster,
                      "The cluster uses plain text on the network, so anyone who can reach a node "
                      "can read and change all data.",
                      {{"To begin making it secure, on one of its machines", "headrace pair"}}});
  }

  void check_authorities() {
    std::map<Bytes, std::vector<std::string>> by_issuer;
    std::vector<std::string> with_one;
    bool any_with_two = false;
    for (const SurveyedNode* node : nodes_) {
      if (!node->security || node->security->authorities.empty()) continue;
      const auto& trusted = node->security->authorities;
      by_issuer[trusted.front().key].push_back(display_name(node->member));
      any_with_two |= trusted.size() > 1;
      if (trusted.size() == 1) with_one.push_back(display_name(node->member));
    }
    if (!any_with_two) return;
    std::string message =
        "The replacement of the authority is unfinished, so credentials of two authorities work.";
    for (const auto& [key, names] : by_issuer) {
      const auto text = trust::authority_key_text(trust::key_from(key).value_or(trust::Key{}));
      message += " With a credential of " + text.substr(0, 13) + "...: " + first_names(names) + '.';
    }
    message += with_one.empty() ? " Every member that has answered trusts both authorities."
                                : " Trusting only one authority: " + first_names(with_one) + '.';
    found_.push_back(
        {"security.two_authorities",
         Severity::kWarning,
         survey_.cluster,
         std::move(message),
         {{"To see the steps, on the machine with the authority", "headrace authority show"}}});
  }

  // A member can have only the revocations of the authorities that it trusts.
  void check_revocations() {
    std::map<Bytes, std::set<std::uint64_t>> known;
    const auto learn = [&](const trust::SecurityReport& report) {
      for (const auto& [key, revoked] : report.authorities)
        known[key].insert(revoked.begin(), revoked.end());
    };
    learn(criteria_.revocations);
    for (const SurveyedNode* node : nodes_) {
      if (node->security) learn(*node->security);
    }
    for (const SurveyedNode* node : nodes_) {
      if (!node->security) continue;
      std::size_t missing = 0;
      for (const auto& [key, revoked] : node->security->authorities)
        missing += known[key].size() - std::min(known[key].size(), revoked.size());
      report_revocations(display_name(node->member), missing, node->security->not_saved);
    }
  }

  void report_revocations(const std::string& name, std::size_t missing,
                          const std::string& not_saved) {
    const Remedy repeat{"To send the revocations again, on the machine with the authority",
                        command("revoke --resend")};
    if (missing > 0) {
      found_.push_back({"security.revocation_missing",
                        Severity::kWarning,
                        name,
                        name + " lacks " + count_of(missing, "revocation") +
                            ", so it still admits " +
                            (missing == 1 ? "that credential." : "those credentials."),
                        {repeat}});
    }
    if (not_saved.empty()) return;
    found_.push_back(
        {"security.revocation_unsaved",
         Severity::kWarning,
         name,
         name + " would forget a revocation at its next start: " + not_saved + '.',
         {{"To make it try again, after you have removed the cause", command("status")}}});
  }

  std::vector<const SurveyedNode*> nodes_;
};

}  // namespace

std::vector<Trouble> find_security_troubles(const Survey& survey, const Criteria& criteria) {
  return SecurityFinder(survey, criteria).find();
}

}  // namespace headrace::status
