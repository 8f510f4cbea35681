#include "core/context/new_durables.h"

#include "core/context/advertised_durables.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/settings.h"

namespace headrace {
namespace {

constexpr Millis kAnnouncedFor{10'000};      // By then, the owner has compared its records.
constexpr std::size_t kAnnouncedMost = 256;  // Records in one call, of about 100 bytes each.

}  // namespace

void NewDurables::heard(MonoTime now, const NodeId& node, BytesView durables) {
  std::erase_if(newest_,
                [now](const auto& one) { return now - one.second.heard_at >= kAnnouncedFor; });
  const auto named = read_durables(durables);
  const auto newest = std::ranges::max_element(named, {}, &RecordVersion::counter);
  if (newest == named.end()) return void(newest_.erase(node));
  if (newest_.size() >= kAnnouncedMost && !newest_.contains(node)) return;
  Bytes record;
  wire::Writer(record).id(node).text(newest->name).u64(newest->counter);
  newest_[node] = {now, std::move(record)};
}

Bytes NewDurables::announce(MonoTime now) const {
  Bytes announced;
  for (const auto& [node, newest] : newest_) {
    if (now - newest.heard_at < kAnnouncedFor) announced += newest.record;
  }
  return announced;
}

void NewDurables::expect(SharedSettings& settings, MonoTime now, BytesView announced) {
  wire::Reader in(announced);
  for (std::size_t count = 0; count < kAnnouncedMost && !in.at_end(); ++count) {
    const auto node = in.id<NodeId>();
    const auto name = in.text(limits::kDurableNameBytes);
    const auto counter = in.u64(limits::kSettingCounter);
    if (!in.ok()) return;
    settings.expect_reported(now, node, {durable_records_of(node) + std::string(name), counter});
  }
}

}  // namespace headrace
