#include "tools/console/member_answers.h"

#include <algorithm>
#include <string>

namespace headrace::console {

control::FanOut activity_fan_out(const Request& request) {
  return {request.target(), request.timeout(), control::FanOut::Timeout::kStrict};
}

Json missing_member_json(const NodeId& id, const std::string& name, const char* reason,
                         const std::string& message) {
  return {{"id", id.hex()}, {"name", name}, {"reason", reason}, {"message", message}};
}

Json unasked_members(const status::Survey& survey) {
  Json missing = Json::array();
  for (const OwnerInfo& owner : survey.owners) {
    if (!owner.away) continue;
    missing.push_back(missing_member_json(owner.id, owner.name, "offline",
                                          owner.name + " is offline, so its figures are missing."));
  }
  const auto is_released = [](const status::SurveyedNode& node) {
    return is_live(node.member) && !node.report && !node.silent;
  };
  const auto own = std::ranges::find(survey.nodes, survey.asked,
                                     [](const auto& node) { return node.member.id; });
  const bool own_is_released = own != survey.nodes.end() && is_released(*own);
  for (const status::SurveyedNode& node : survey.nodes) {
    if (node.report || !is_live(node.member) || node.member.leaf) continue;
    const auto name = display_name(node.member);
    if (node.silent) {
      missing.push_back(missing_member_json(node.member.id, name, "silent",
                                            name + " did not answer, so its figures are missing."));
      continue;
    }
    const auto message =
        own_is_released && node.member.id != survey.asked
            ? "The figures of " + name + " are missing, because the console's node runs release " +
                  "0.1 or 0.2. Start the console with --node for a newer node."
            : name + " runs release 0.1 or 0.2, which keeps no history and no rates. " +
                  "Upgrade that node to see its figures.";
    missing.push_back(missing_member_json(node.member.id, name, "released", message));
  }
  return missing;
}

void note_unanswered(Json& missing, const Member& member, const Error& error) {
  const bool gone = error.code == Code::kUnreachable || error.code == Code::kNotFound;
  if (gone && !member.has_store) return;
  const auto name = display_name(member);
  missing.push_back(
      missing_member_json(member.id, name, "silent",
                          "The figures of " + name + " are missing: " + error.message + "."));
}

}  // namespace headrace::console
