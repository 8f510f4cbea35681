// Collects the members' answers to one question, and notes whose answer is missing and why.
#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/rows/hosts.h"
#include "tools/console/request.h"

namespace headrace::console {

template <typename Body>
struct MemberAnswers {
  std::vector<std::pair<const Member*, Body>> answers{};  // The members are those of the survey.
  Json missing = Json::array();                           // As the routes send it.
};

// Also asks a member that was silent only because its disk hangs, since that member has a report.
control::FanOut activity_fan_out(const Request& request);

// The offline owners, and the live members that have not answered the survey.
Json unasked_members(const status::Survey& survey);
// Adds nothing for a worker that has gone since the survey.
void note_unanswered(Json& missing, const Member& member, const Error& error);

// Adds a call for each member with a report to the round of `nodes`, and waits for the round.
// `call` has a field `node`, and its answer is an encoded Body. A leaf has no events, so only
// those in `leaves` are asked.
template <typename Body, typename Call>
MemberAnswers<Body> collect_answers(control::FanOut& nodes, const status::Survey& survey, Call call,
                                    const std::set<NodeId>& leaves = {}) {
  MemberAnswers<Body> all;
  all.missing = unasked_members(survey);
  for (const status::SurveyedNode& node : survey.nodes) {
    if (!node.report || (node.member.leaf && !leaves.contains(node.member.id))) continue;
    call.node = node.member.id;
    nodes.ask(call.node, call, [&all, &member = node.member](const Result<Bytes>& bytes) {
      if (!bytes) {
        note_unanswered(all.missing, member, bytes.error());
      } else if (Body body; call::from_bytes(*bytes, body)) {
        all.answers.emplace_back(&member, std::move(body));
      } else {
        note_unanswered(all.missing, member, {Code::kProtocol, "its answer cannot be read"});
      }
    });
  }
  nodes.wait();
  return all;
}

}  // namespace headrace::console
