#include "core/router/caller_identity.h"

#include "core/wire/kinds.h"

namespace headrace {

IdentityPtr identity_of(const trust::Certificate& certificate) {
  return std::make_shared<const CallerIdentity>(CallerIdentity{.name = certificate.name,
                                                               .role = certificate.role,
                                                               .topics = certificate.topics,
                                                               .key = certificate.key});
}

IdentityPtr identity_of_other_user(const std::string& user, bool admitted) {
  return std::make_shared<const CallerIdentity>(CallerIdentity{
      .name = user, .role = trust::Role::kNode, .other_user = true, .admitted = admitted});
}

void encode(Bytes& out, const CallOnBehalf& message) {
  const CallerIdentity& identity = message.identity;
  wire::Writer writer(out);
  writer.array(5).u64(number(wire::Kind::kCallOnBehalf)).text(identity.name);
  writer.text(trust::role_name(identity.role)).array(identity.topics.size());
  for (const auto& topic : identity.topics) writer.text(topic);
  writer.bin(message.call);
}

bool decode(wire::Reader& in, CallOnBehalf& message) {
  CallerIdentity& identity = message.identity;
  identity.name = in.text(limits::kNameBytes);
  if (const auto role = trust::role_named(in.text(limits::kNameBytes))) {
    identity.role = *role;
  } else {
    in.fail();
  }
  identity.topics.resize(in.array(limits::kIdentityTopics));
  for (auto& topic : identity.topics) topic = in.text(limits::kTopicBytes);
  message.call = in.bin(limits::kFrameBytes);
  return in.ok();
}

}  // namespace headrace
