#include "core/context/node_advert.h"

#include "core/wire/codec.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/node.h"
#include "headrace/limits/replicas.h"

namespace headrace {
namespace {

constexpr std::size_t kAdvertFields = 14, kConsumerFields = 6, kRoleFields = 8;

void begin_array(wire::Reader& in, std::size_t fields) {
  if (in.array(fields) != fields) in.fail();
}

void write_role(wire::Writer& out, const OwnerRole& role) {
  out.array(kRoleFields).boolean(role.is_set).id(role.uses).boolean(role.handed_over);
  out.id(role.hosts).text(role.set_name).array(role.missing.size());
  for (const auto& name : role.missing) out.text(name);
  out.map(role.all_hosts.size());
  for (const auto& [id, name] : role.all_hosts) out.id(id).text(name);
  out.boolean(role.is_written_off);
}

OwnerRole read_role(wire::Reader& in) {
  begin_array(in, kRoleFields);
  OwnerRole role;
  role.is_set = in.boolean();
  role.uses = in.id<NodeId>();
  role.handed_over = in.boolean();
  role.hosts = in.id<NodeId>();
  role.set_name = in.text(limits::kNameBytes);
  for (auto left = in.array(limits::kReplicaHosts); left > 0 && in.ok(); --left)
    role.missing.emplace_back(in.text(limits::kNameBytes));
  for (auto left = in.map(limits::kReplicaHosts); left > 0 && in.ok(); --left) {
    const auto id = in.id<NodeId>();
    role.all_hosts[id] = in.text(limits::kNameBytes);
  }
  role.is_written_off = in.boolean();
  return role;
}

}  // namespace

Bytes encode_advert(const NodeAdvert& advert) {
  Bytes bytes;
  wire::Writer out(bytes);
  out.array(kAdvertFields).array(advert.consumers.size());
  for (const auto& consumer : advert.consumers) {
    out.array(kConsumerFields).u64(consumer.number).text(consumer.topics).u64(consumer.parallel);
    out.boolean(consumer.can_kill).boolean(consumer.is_remote).text(consumer.label);
  }
  out.bin(advert.registrations).u64(advert.cores).boolean(advert.hears_jobs);
  out.boolean(advert.jobs_travel).array(advert.succeeds.size());
  for (const auto& node : advert.succeeds) out.id(node);
  out.bin(advert.declared).bin(advert.declared_hashes).bin(advert.durables);
  out.text(advert.credential).u64(static_cast<std::uint64_t>(advert.security)).text(advert.version);
  write_role(out, advert.role);
  advert.credential_key ? out.bin(trust::bytes_of(*advert.credential_key)) : out.nil();
  return bytes;
}

Result<NodeAdvert> decode_advert(BytesView bytes) {
  NodeAdvert advert;
  if (bytes.empty()) return advert;
  wire::Reader in(bytes);
  begin_array(in, kAdvertFields);
  for (auto left = in.array(limits::kConsumers); left > 0 && in.ok(); --left) {
    begin_array(in, kConsumerFields);
    job::ConsumerAdvert& consumer = advert.consumers.emplace_back();
    consumer.number = in.u32();
    consumer.topics = in.text(limits::kTopicBytes);
    consumer.parallel = static_cast<unsigned>(in.u64(limits::kParallel));
    consumer.can_kill = in.boolean();
    consumer.is_remote = in.boolean();
    consumer.label = in.text(limits::kNameBytes);
  }
  advert.registrations = in.bin(bytes.size());
  advert.cores = in.u32();
  advert.hears_jobs = in.boolean();
  advert.jobs_travel = in.boolean();
  for (auto left = in.array(limits::kMembers); left > 0 && in.ok(); --left)
    advert.succeeds.push_back(in.id<NodeId>());
  advert.declared = in.bin(limits::kSettings * sizeof(std::uint64_t));
  advert.declared_hashes = in.bin(2 * advert.declared.size());
  advert.durables = in.bin(bytes.size());
  advert.credential = in.text(limits::kNameBytes);
  advert.security = static_cast<trust::Mode>(in.u64(static_cast<std::uint64_t>(trust::Mode::kSecure)));
  advert.version = in.text(limits::kNameBytes);
  advert.role = read_role(in);
  if (!in.try_nil()) advert.credential_key = trust::key_from(in.bin(sizeof(trust::Key)));
  if (!in.ok()) return fail(Code::kProtocol, "the node metadata cannot be read");
  return advert;
}

}  // namespace headrace
