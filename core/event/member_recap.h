// MemberRecap: the last `$sys.member` event about each member, for a client that has missed some.
// Those of departed members outlast the membership's own memory of them.
//
// Plain state, owned by EventMachine.
#pragma once

#include <list>
#include <map>
#include <string>
#include <string_view>

#include "headrace/bytes.h"
#include "headrace/ids.h"
#include "headrace/limits/fields.h"

namespace headrace {

class MemberRecap final {
 public:
  struct Item {
    NodeId member;
    std::string topic;
    Bytes params;
  };

  void note(const NodeId& member, std::string_view topic, BytesView params) {
    if (const auto known = by_member_.extract(member)) items_.erase(known.mapped());
    by_member_[member] = items_.insert(items_.end(), {member, std::string(topic), Bytes(params)});
    if (items_.size() <= 2 * limits::kMembers) return;
    by_member_.erase(items_.front().member);
    items_.pop_front();
  }
  const std::list<Item>& items() const { return items_; }  // The oldest first.

 private:
  std::list<Item> items_;
  std::map<NodeId, std::list<Item>::iterator> by_member_;
};

}  // namespace headrace
