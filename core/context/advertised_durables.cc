#include "core/context/advertised_durables.h"

#include "core/outbox/registrations.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/settings.h"

namespace headrace {

std::string durable_records_of(const NodeId& node) {
  return std::string(outbox::kDurableRecords) + node.hex() + ".";
}

Bytes advertise_durables(const SharedSettings& settings, const NodeId& self) {
  const auto prefix = durable_records_of(self);
  const auto& all = settings.table().all();
  Bytes bytes;
  std::size_t room = limits::kDurableRegistrations;
  for (auto at = all.lower_bound(prefix); at != all.end() && at->first.starts_with(prefix); ++at) {
    const auto name = std::string_view(at->first).substr(prefix.size());
    if (!at->second.value || name.size() > limits::kDurableNameBytes) continue;
    wire::Writer(bytes).text(name).u64(at->second.stamp.counter);
    if (--room == 0) break;
  }
  return bytes;
}

std::vector<RecordVersion> read_durables(BytesView durables) {
  std::vector<RecordVersion> named;
  for (wire::Reader in(durables); !in.at_end() && named.size() < limits::kDurableRegistrations;) {
    const auto name = in.text(limits::kDurableNameBytes);
    const auto counter = in.u64(limits::kSettingCounter);
    if (!in.ok()) break;
    named.push_back({std::string(name), counter});
  }
  return named;
}

void expect_durables(SharedSettings& settings, MonoTime now, const NodeId& node,
                     const NodeAdvert& advert) {
  auto named = read_durables(advert.durables);
  for (auto& record : named) record.name.insert(0, durable_records_of(node));
  settings.expect(now, node, std::move(named));
}

}  // namespace headrace
