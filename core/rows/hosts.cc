#include "core/rows/hosts.h"

#include <algorithm>

#include "core/base/utf8.h"

namespace headrace {

const std::string& host_of(const std::string& name,
                           const std::map<std::string, std::string>& tags) {
  const auto tag = tags.find(std::string(kHostTag));
  return tag == tags.end() || tag->second.empty() ? name : tag->second;
}

std::string display_name(const std::string& host, const std::string& name) {
  if (host.empty() || host == name || name.starts_with(host + '/')) return name;
  return host + '/' + name;
}

Result<Member> find_member(const std::vector<Member>& members, std::string_view name) {
  constexpr std::size_t kShortestId = 8;
  std::vector<const Member*> found;
  for (const Member& member : members) {
    if (member.name == name || display_name(member) == name ||
        (name.size() >= kShortestId && member.id.hex().starts_with(name))) {
      found.push_back(&member);
    }
  }
  if (found.empty()) {
    return fail(Code::kNotFound, "no member has the name or ID " + shown(name) +
                                     "; `headrace members` lists the members");
  }
  const auto is_gone = [](const Member* member) { return !is_live(*member); };
  if (!std::ranges::all_of(found, is_gone)) std::erase_if(found, is_gone);
  if (found.size() == 1) return *found.front();
  return fail(Code::kInvalid, std::to_string(found.size()) + " members match " + shown(name) +
                                  "; use an ID instead, for example " + found[0]->id.hex() +
                                  " or " + found[1]->id.hex());
}

}  // namespace headrace
