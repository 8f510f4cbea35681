#include "tools/console/member_answers.h"

#include <string>

namespace headrace::console {
namespace {

Json missing_member_json(const NodeId& id, const std::string& name, const char* reason,
                         const std::string& message) {
  return {{"id", id.hex()}, {"name", name}, {"reason", reason}, {"message", message}};
}

}  // namespace

control::FanOut activity_fan_out(const Request& request) {
  return {request.target(), request.timeout(), control::FanOut::Timeout::kStrict};
}

Json unasked_members(const status::Survey& survey) {
  Json missing = Json::array();
  for (const OwnerInfo& owner : survey.owners) {
    if (!owner.away) continue;
    missing.push_back(missing_member_json(owner.id, owner.name, "offline",
                                          owner.name + " is offline, so its figures are missing."));
  }
  for (const status::SurveyedNode& node : survey.nodes) {
    if (node.report || !is_live(node.member) || node.member.leaf) continue;
    const auto name = display_name(node.member);
    missing.push_back(missing_member_json(node.member.id, name, "silent",
                                          name + " did not answer, so its figures are missing."));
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
