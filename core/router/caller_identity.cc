#include "core/router/caller_identity.h"

#include "headrace/limits/clients.h"
#include "headrace/limits/messages.h"

namespace headrace {

void encode(Bytes& out, const CallOnBehalf& message) {
  const CallerIdentity& identity = message.identity;
  wire::Writer writer(out);
  writer.array(5).u64(number(wire::Kind::kCallOnBehalf)).text(identity.name).u64(identity.actions);
  writer.array(identity.topics.size());
  for (const auto& topic : identity.topics) writer.text(topic);
  writer.bin(message.call);
}

bool decode(wire::Reader& in, CallOnBehalf& message) {
  CallerIdentity& identity = message.identity;
  identity.name = in.text(limits::kNameBytes);
  identity.actions = in.u64();
  identity.topics.resize(in.array(limits::kIdentityTopics));
  for (auto& topic : identity.topics) topic = in.text(limits::kTopicBytes);
  message.call = in.bin(limits::kFrameBytes);
  return in.ok();
}

}  // namespace headrace
