#include "core/engine/backlog_service.h"

#include <algorithm>

#include "core/base/random_id.h"
#include "core/value/value_codec.h"
#include "headrace/limits/messages.h"

namespace headrace {
namespace {

// And its id: its name, and how many jobs it has not finished, since when. For the time in which it is away.
constexpr std::string_view kOwnerRecords = "$owner.";
// Each costs every other owner a sync.
constexpr Millis kLookAtBacklog{500}, kTellBacklog{3000}, kForEachMember{200};

}  // namespace

void BacklogService::end_turn() {
  if (turn_.mono < look_at_) return;
  look_at_ = turn_.mono + kLookAtBacklog;
  const auto counts = parts_.owner->counts();
  const std::pair state(counts.unfinished, counts.dispatched);
  if (!settings_.has_company() || std::exchange(seen_, state) == state) return;
  look_at_ = kNever;
  const JobFilter first{.limit = 1,
                        .states = {JobState::kQueued, JobState::kDelayed, JobState::kActive}};
  const auto found = [this](Turn& later, const Result<FoundJobs>& oldest) {
    if (oldest)
      since_ = oldest->jobs.empty() ? std::nullopt : std::optional(oldest->jobs.front().added);
    look_at_ = later.mono + kTellBacklog + kForEachMember * node_.membership.live();
    tell_backlog();
  };
  parts_.owner->find(turn_, {*job::Filter::make(first, {JobQuery::Detail::kBrief}), SIZE_MAX,
                             [] { return true; }, found});
}

void BacklogService::tell_backlog() {
  if (!settings_.has_company() || !parts_.room) return;
  const auto unfinished = parts_.owner->counts().unfinished;
  ParamSet backlog{{"name", node_.config.name}, {"unfinished", unfinished}};
  if (unfinished > 0) backlog.set("since", since_.value_or(turn_.wall));
  const auto name = std::string(kOwnerRecords) + node_.config.id.hex();
  const auto bytes = encode(backlog);
  // Where there is no room for it, the others tell that they don't know.
  if (bytes && backlog != map_at(settings_, name))
    static_cast<void>(settings_.change(name, *bytes, random_id<wire::ChangeId>(node_.random)));
}

void BacklogService::describe_owners(std::map<NodeId, OwnerInfo>& all) const {
  parts_.records.for_each(kStoreNames, [&](const std::string& name, const StoredSetting& record) {
    const auto hex = name.substr(kStoreNames.size());
    const auto id = NodeId::parse(hex);
    if (!record.value || !id) return;
    OwnerInfo& owner = all.try_emplace(*id, OwnerInfo{*id, hex, true}).first->second;
    const auto told = map_at(settings_, std::string(kOwnerRecords) + hex);
    if (owner.away)
      owner.name = fit_text(told.get<std::string>("name").value_or(owner.name), limits::kNameBytes);
    if (const auto count = told.get<std::uint64_t>("unfinished")) owner.unfinished = *count;
    if (const auto since = told.get<WallTime>("since"))
      owner.oldest = turn_.wall - std::clamp(*since, WallTime{}, turn_.wall);
    if (owner.away && settings_.is_retired(*id)) all.erase(*id);
  });
}

std::string BacklogService::last_name_of(const SharedSettings& settings, const NodeId& node) {
  return map_at(settings, std::string(kOwnerRecords) + node.hex())
      .get<std::string>("name")
      .value_or("");
}

}  // namespace headrace
