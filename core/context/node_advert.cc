#include "core/context/node_advert.h"

#include <algorithm>

#include "core/wire/codec.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/node.h"
#include "headrace/limits/replicas.h"

namespace headrace {
namespace {

constexpr std::size_t kRoleFields = 6;

void write_role(wire::Writer& out, const OwnerRole& role) {
  const std::size_t later = role.is_written_off ? 2 : role.all_hosts.empty() ? 0 : 1;
  out.array(kRoleFields + later);
  out.boolean(role.is_set).id(role.uses).boolean(role.handed_over);
  out.id(role.hosts).text(role.set_name).array(role.missing.size());
  for (const auto& name : role.missing) out.text(name);
  if (later == 0) return;
  out.map(role.all_hosts.size());
  for (const auto& [id, name] : role.all_hosts) out.id(id).text(name);
  if (later > 1) out.boolean(role.is_written_off);
}

OwnerRole read_role(wire::Reader& in) {
  auto fields = in.array(16);
  if (fields < kRoleFields) in.fail();
  OwnerRole role;
  role.is_set = in.boolean();
  role.uses = in.id<NodeId>();
  role.handed_over = in.boolean();
  role.hosts = in.id<NodeId>();
  role.set_name = in.text(limits::kNameBytes);
  for (auto left = in.array(limits::kReplicaHosts); left > 0 && in.ok(); --left)
    role.missing.emplace_back(in.text(limits::kNameBytes));
  for (auto left = fields > kRoleFields ? in.map(limits::kReplicaHosts) : 0; left > 0 && in.ok(); --left) {
    const auto id = in.id<NodeId>();
    role.all_hosts[id] = in.text(limits::kNameBytes);
  }
  role.is_written_off = fields > kRoleFields + 1 && in.boolean();
  for (; fields > kRoleFields + 2 && in.ok(); --fields) in.skip();
  return role;
}

}  // namespace

Bytes encode_advert(const NodeAdvert& advert) {
  Bytes bytes;
  wire::Writer out(bytes);
  const std::size_t parts = advert.cores == 0 ? 2 : advert.stated_level != kUnknownLevel ? (advert.credential_key ? 14 : 13) : advert.role != OwnerRole{} ? 12 : !advert.version.empty() ? 11 : !advert.credential.empty() ? 10 : !advert.durables.empty() ? 9 : !advert.declared_hashes.empty() ? 8 : !advert.declared.empty() ? 7 : advert.jobs_travel || !advert.succeeds.empty() ? 6 : 4;
  out.array(parts).array(advert.consumers.size());
  for (const auto& consumer : advert.consumers) {
    const std::size_t fields = consumer.is_remote ? 6 : consumer.can_kill ? 4 : 3;
    out.array(fields).u64(consumer.number).text(consumer.topics).u64(consumer.parallel);
    if (fields > 3) out.boolean(consumer.can_kill);
    if (fields > 4) out.boolean(consumer.is_remote).text(consumer.label);
  }
  out.bin(advert.registrations);
  if (advert.cores != 0) out.u64(advert.cores).boolean(advert.hears_jobs);
  if (parts < 6) return bytes;
  out.boolean(advert.jobs_travel).array(advert.succeeds.size());
  for (const auto& node : advert.succeeds) out.id(node);
  if (parts > 6) out.bin(advert.declared);
  if (parts > 7) out.bin(advert.declared_hashes);
  if (parts > 8) out.bin(advert.durables);
  if (parts > 9) out.array(2).text(advert.credential).u64(static_cast<std::uint64_t>(advert.security));
  if (parts > 10) out.text(advert.version);
  if (parts > 11) write_role(out, advert.role);
  if (parts > 12) out.u64(advert.stated_level);
  if (parts > 13) out.bin(trust::bytes_of(*advert.credential_key));
  return bytes;
}

Result<NodeAdvert> decode_advert(BytesView bytes) {
  NodeAdvert advert;
  if (bytes.empty()) return advert;
  wire::Reader in(bytes);
  const auto parts = in.array(16);
  if (parts < 2) in.fail();
  const auto count = in.array(limits::kConsumers);
  for (std::size_t i = 0; i < count && in.ok(); ++i) {
    auto fields = in.array(16);
    job::ConsumerAdvert consumer;
    consumer.number = static_cast<std::uint32_t>(in.u64(UINT32_MAX));
    consumer.topics = in.text(limits::kTopicBytes);
    consumer.parallel = static_cast<unsigned>(in.u64(limits::kParallel));
    if (fields > 3) consumer.can_kill = in.boolean();
    if (fields > 4) consumer.is_remote = in.boolean();
    if (fields > 5) consumer.label = in.text(limits::kNameBytes);
    for (; fields > 6 && in.ok(); --fields) in.skip();
    advert.consumers.push_back(std::move(consumer));
  }
  advert.registrations = in.bin(bytes.size());
  if (parts >= 4) {
    advert.cores = in.u32();
    advert.hears_jobs = in.boolean();
  }
  if (parts >= 5) advert.jobs_travel = in.boolean();
  for (auto left = parts >= 6 ? in.array(limits::kMembers) : 0; left > 0 && in.ok(); --left) advert.succeeds.push_back(in.id<NodeId>());
  if (parts >= 7) advert.declared = in.bin(limits::kSettings * sizeof(std::uint64_t));
  if (parts >= 8) advert.declared_hashes = in.bin(2 * advert.declared.size());
  if (parts >= 9) advert.durables = in.bin(bytes.size());
  if (parts >= 10) {
    if (in.array(16) < 2) in.fail();
    advert.credential = in.text(limits::kNameBytes);
    // A mode of a newer release is a later step of the upgrade.
    advert.security = static_cast<trust::Mode>(std::min(in.u64(), static_cast<std::uint64_t>(trust::Mode::kSecure)));
  }
  if (parts >= 11) advert.version = in.text(limits::kNameBytes);
  if (parts >= 12) advert.role = read_role(in);
  if (parts >= 13) advert.stated_level = in.u64();
  if (parts >= 14) advert.credential_key = trust::key_from(in.bin(sizeof(trust::Key)));
  if (!in.ok()) return fail(Code::kProtocol, "the node metadata cannot be read");
  return advert;
}

}  // namespace headrace
