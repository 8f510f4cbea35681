// Asks all live members the same question at once, and notes whose answer is missing and why.
// A member that did not answer the survey is not asked again, so it causes no second delay.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "core/rows/hosts.h"
#include "nodes/daemon/question.h"
#include "tools/console/request.h"

namespace headrace::console {

template <typename Body>
struct MemberAnswers {
  std::vector<std::pair<const Member*, Body>> answers{};  // The members are those of the survey.
  Json missing = Json::array();                           // As the routes send it.
};

// The offline owners, and the live members that cannot be asked for their activity.
Json unasked_members(const status::Survey& survey);
// Adds nothing for a worker that has gone since the survey.
void note_unanswered(Json& missing, const Member& member, const Error& error);

// `call` has a field `node`, and its answer is an encoded Body.
template <typename Body, typename Call>
MemberAnswers<Body> ask_members(const Request& request, const status::Survey& survey, Call call) {
  const auto target = request.target();
  std::vector<std::pair<const Member*, status::Question<Call>>> asked;
  for (const status::SurveyedNode& node : survey.nodes) {
    if (!node.report) continue;
    call.node = node.member.id;
    asked.emplace_back(&node.member,
                       status::Question(*target, call, request.session().survey_timeout));
  }
  MemberAnswers<Body> all;
  all.missing = unasked_members(survey);
  for (auto& [member, question] : asked) {
    const auto bytes = question.get();
    if (!bytes) {
      note_unanswered(all.missing, *member, bytes.error());
    } else if (Body body; call::from_bytes(*bytes, body)) {
      all.answers.emplace_back(member, std::move(body));
    } else {
      note_unanswered(all.missing, *member, {Code::kProtocol, "its answer cannot be read"});
    }
  }
  return all;
}

}  // namespace headrace::console
