#include "core/context/contacts.h"

namespace headrace {

// A node that listens on all interfaces also states a loopback endpoint while its machine has no
// other address. Only such a node states `loopback`.
bool listens_only_on_loopback(const wire::Description& about) {
  const std::string& endpoint = about.control_endpoint;
  return about.loopback == 0 &&
         (endpoint.starts_with("tcp://127.") || endpoint.starts_with("tcp://[::1]"));
}

job::Contact contact_of(const Membership& membership, const NodeId& node) {
  const auto* member = membership.find(node);
  if (member == nullptr) return {node.hex()};
  const auto& about = member->about();
  return {about.name,
          about.control_endpoint,
          about.data_endpoint,
          listens_only_on_loopback(about),
          member->state == MemberState::kSuspect,
          membership.is_leaf(node)};
}

}  // namespace headrace
