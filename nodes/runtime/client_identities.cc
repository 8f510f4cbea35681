#include "nodes/runtime/client_identities.h"

#include "nodes/trust/user_names.h"

namespace headrace::runtime {

const IdentityPtr& ClientIdentities::of(const transport::Origin& origin) {
  if (origin.certificate != nullptr) {
    auto& identity = certified_[origin.certificate];
    if (!identity) identity = identity_of(*origin.certificate);
    return identity;
  }
  if (!origin.other_user) return none_;
  auto& identity = users_[*origin.other_user];
  if (!identity) identity = meet_user(*origin.other_user, origin.admitted);
  return identity;
}

IdentityPtr ClientIdentities::meet_user(uid_t user, bool admitted) const {
  const auto name = name_of_user(user);
  const auto code = LogCode::warning("security.other_user");
  if (!admitted) {
    note_(code, "refusing the user " + name + "; to admit that user, pass --allow-user " + name);
  }
  return identity_of_other_user(name, admitted);
}

}  // namespace headrace::runtime
