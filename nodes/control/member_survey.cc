#include "nodes/control/member_survey.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/base/utf8.h"
#include "core/rows/hosts.h"

namespace headrace::control {
namespace {

// A leaf that one store hears is running, whatever the other stores say. Only a leaf's own
// farewell is newer than that.
auto credibility_of(const Member& leaf) {
  return std::tuple(leaf.incarnation, leaf.state == "left", leaf.state == "alive", is_live(leaf));
}

void merge_list(std::vector<Member>& members, const std::vector<Member>& list) {
  // A leaf knows no members but the stores.
  const bool takes_members = members.front().leaf;
  std::map<NodeId, std::size_t> places;
  for (std::size_t i = 0; i < members.size(); ++i) places.emplace(members[i].id, i);
  for (const Member& row : list) {
    if (!row.leaf && !takes_members) continue;
    const auto [place, is_new] = places.emplace(row.id, members.size());
    if (is_new) {
      members.push_back(row);
    } else if (Member& known = members[place->second]; known.leaf && row.leaf) {
      const bool revoked = known.revoked || row.revoked;
      if (credibility_of(row) > credibility_of(known)) known = row;
      known.revoked = revoked;
    }
  }
}

MemberSurvey complete_survey(const Line& ask, std::vector<Member> members, Millis timeout) {
  MemberSurvey survey{std::move(members)};
  FanOut stores(ask.target, std::min(ask.timeout, timeout), FanOut::Timeout::kStrict);
  ask_for_leaves(stores, survey);
  stores.wait();
  return survey;
}

}  // namespace

void ask_for_leaves(FanOut& nodes, MemberSurvey& survey) {
  for (const Member& store : survey.members) {
    if (!store.has_store || !is_live(store)) continue;
    if (&store == &survey.members.front()) {
      survey.lists.emplace(store.id, survey.members);
      continue;
    }
    const auto use = [&survey, store](Result<std::vector<Member>> list) {
      if (!list) return survey.silent.push_back(store);
      merge_list(survey.members, *list);
      survey.lists.emplace(store.id, std::move(*list));
    };
    nodes.ask(store.id, call::ListMembers{store.id}, use);
  }
}

Result<MemberSurvey> survey_members(const Line& ask, Millis store_timeout) {
  auto members = ask(call::ListMembers{});
  if (!members) return fail(members.error());
  return complete_survey(ask, std::move(*members), store_timeout);
}

Error unknown_leaves(const Member& store) {
  return {Code::kTimeout, "cannot tell whether that node or host exists, because node " +
                              printable(store.name) + " has not listed its leaves; try again"};
}

Result<std::vector<Member>> members_including(const Line& ask,
                                              const std::function<bool(const Member&)>& is_wanted) {
  auto members = ask(call::ListMembers{});
  const auto will_do = [&](const Member& member) { return is_live(member) && is_wanted(member); };
  if (!members || std::ranges::any_of(*members, will_do)) return members;
  auto survey = complete_survey(ask, std::move(*members), kStoresListWithin);
  if (!survey.silent.empty() && std::ranges::none_of(survey.members, is_wanted))
    return fail(unknown_leaves(survey.silent.front()));
  return std::move(survey.members);
}

}  // namespace headrace::control
