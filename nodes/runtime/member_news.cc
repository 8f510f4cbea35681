#include "nodes/runtime/member_news.h"

#include <map>
#include <optional>
#include <span>

#include "core/base/utf8.h"
#include "core/value/value_codec.h"

namespace headrace::runtime {
namespace {

MemberNews::Item item(const char* what, const Member& member) {
  ParamSet params{{"node", member.id.hex()},
                  {"name", member.name},
                  {"state", member.state},
                  {"incarnation", member.incarnation}};
  return {std::string("$sys.member.") + what, encode(params).value_or(Bytes{})};
}

bool is_live_state(const std::string& state) { return state == "alive" || state == "suspect"; }

// Of the members with this name, the one that is alive, or else suspect. Null if there is none.
const Member* best_namesake(const std::vector<Member>& members, const std::string& name) {
  const Member* best = nullptr;
  for (const Member& one : std::span(members).subspan(1)) {
    if (one.name == name && is_live_state(one.state) && (best == nullptr || best->state != "alive")) best = &one;
  }
  return best;
}

// `before` is the member's earlier state, and is empty for a new member.
std::optional<Note> member_note(const Member& member, const std::string& before, bool restarted) {
  const auto named = member.name + " (" + member.id.hex() + ")";
  const auto who = member.leaf ? "the leaf " + named : named + " at " + member.endpoint;
  if (!is_live_state(member.state)) {
    // A node that joins learns of old deaths, which are no news.
    if (before.empty() || (!is_live_state(before) && !restarted)) return std::nullopt;
    if (member.state == "left") return Note{LogCode::info("member.left"), who + " has left"};
    const auto lost = who + (member.revoked ? " is cut off, because its credential has been revoked"
                                            : " is dead: it has crashed, or cannot be reached");
    if (!member.has_store) return Note{LogCode::info("member.lost"), lost + "; it stored nothing"};
    return Note{LogCode::warning("member.dead"), lost + "; `headrace status` shows what waits for it"};
  }
  if (before.empty()) return Note{LogCode::info("member.met"), "met " + who};
  if (restarted || !is_live_state(before))
    return Note{LogCode::info("member.back"), who + (restarted ? " has restarted" : " is back")};
  return Note{LogCode::debug("member.suspect"),
              who + (member.state == "suspect" ? " has missed a ping" : " answers pings again")};
}

}  // namespace

std::vector<MemberNews::Item> MemberNews::changes(const std::vector<Member>& members) {
  std::vector<Item> items;
  std::map<std::string_view, const Member*> told;  // The last news about each name, unless it is good.
  ++look_;
  for (std::size_t i = 1; i < members.size(); ++i) {
    const auto& member = members[i];
    const auto [at, met] = known_.try_emplace(member.id);
    Known& known = at->second;
    const bool moved =
        met || known.state != member.state || known.incarnation != member.incarnation;
    if (moved) {
      items.push_back(item(member.state.c_str(), member));
      told.erase(member.name);
      if (member.state != "alive") told.emplace(member.name, &member);
      // A leaf learns of a store's restart before that store admits the leaf, which is no death.
      const bool restarted = known.incarnation != member.incarnation && (!members[0].leaf || is_live_state(member.state));
      if (auto note = member_note(member, known.was_live ? known.state : "", restarted))
        notes_.push_back(std::move(*note));
    }
    // Version 0: nothing was said yet.
    if (known.advert_version != member.advert_version && member.advert_version > 0) {
      items.push_back(item("advert", member));
    }
    known = {member.state, member.incarnation, member.advert_version, look_,
             known.was_live || is_live_state(member.state)};
  }
  for (const auto& [name, last] : told) {
    const Member* best = best_namesake(members, last->name);
    if (best != nullptr && best->state != last->state) items.push_back(item(best->state.c_str(), *best));
  }
  std::erase_if(known_, [this](const auto& entry) { return entry.second.look != look_; });
  return items;
}

}  // namespace headrace::runtime
