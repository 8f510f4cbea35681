#include "core/engine/backlog_service.h"

#include <algorithm>

#include "core/base/random_id.h"
#include "core/trust/revocations.h"
#include "core/value/value_codec.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/queues.h"

namespace headrace {
namespace {

// Followed by an owner's ID. The value has its name, its backlog, and the key of its credential.
constexpr std::string_view kOwnerRecords = "$owner.";
// Each update of the record costs every other owner a sync.
constexpr Millis kLookAtBacklog{500}, kTellBacklog{3000}, kForEachMember{200};

std::vector<OwnerInfo::Backlog> backlog_by_queue(const ParamSet& record) {
  std::vector<OwnerInfo::Backlog> queues;
  const auto counts = record.get<ParamSet>("queues").value_or(ParamSet{});
  for (const auto& [name, jobs] : counts) {
    if (queues.size() == limits::kBacklogQueues) break;
    queues.push_back({fit_text(name, limits::kQueueNameBytes), jobs.as_uint().value_or(0)});
  }
  return queues;
}

bool is_revoked_owner(const ParamSet& record, const PeerConfig& node) {
  const auto bytes = trust::from_base64(record.get<std::string>("key").value_or(""));
  const auto key = trust::key_from(bytes.value_or(""));
  return key && node.revocations && node.revocations->contains(*key);
}

}  // namespace

BacklogService::State BacklogService::state() {
  job::JobOwner& owner = *parts_.owner;
  const auto counts = owner.counts();
  State now{{}, counts.unfinished, counts.dispatched, owner.next_number(), {}, {}, {}};
  now.failing_topics = parts_.failing_topics;
  now.hanging_topics = parts_.hanging_topics;
  for (const auto& [name, spec] : owner.queues().all()) {
    if (const auto jobs = owner.queue(spec).unfinished; jobs > 0)
      now.queues.emplace_back(name, jobs);
  }
  std::ranges::stable_sort(now.queues, std::greater(), [](const auto& one) { return one.second; });
  now.queues.resize(std::min(now.queues.size(), limits::kBacklogQueues));
  if (node_.config.last_backup) now.last_backup = node_.config.last_backup();
  return now;
}

void BacklogService::end_turn() {
  if (turn_.mono < look_at_) return;
  look_at_ = turn_.mono + kLookAtBacklog;
  if (!settings_.has_company() || !parts_.room) return;
  if (const auto now = state(); std::exchange(seen_, now) == now) return;
  look_at_ = kNever;
  const JobFilter first{.limit = 1,
                        .states = {JobState::kQueued, JobState::kDelayed, JobState::kActive}};
  const auto found = [this](Turn& later, const Result<FoundJobs>& oldest) {
    if (oldest)
      since_ = oldest->jobs.empty() ? std::nullopt : std::optional(oldest->jobs.front().added);
    look_at_ = later.mono + kTellBacklog + kForEachMember * node_.membership.live();
    if (!oldest || !parts_.room || seen_ != state()) seen_.reset();  // Look again.
    tell_backlog();
  };
  parts_.owner->queries().find(turn_, {*job::Filter::make(first, {JobQuery::Detail::kBrief}),
                                       SIZE_MAX, [] { return true; }, found});
}

void BacklogService::tell_backlog() {
  if (!settings_.has_company() || !parts_.room) return;
  const State now = state();
  ParamSet backlog{{"name", node_.config.name}, {"unfinished", now.unfinished}};
  if (now.unfinished > 0) {
    ParamSet queues;
    for (const auto& [queue, jobs] : now.queues) queues.set(queue, jobs);
    backlog.set("since", since_.value_or(turn_.wall)).set("queues", std::move(queues));
  }
  if (!now.failing_topics.empty()) {
    Value::Array failing;
    for (const auto& [topic, since] : now.failing_topics)
      failing.emplace_back(ParamSet{{"topic", topic}, {"since", since}});
    backlog.set("failing", std::move(failing));
  }
  if (!now.hanging_topics.empty()) {
    Value::Array hanging;
    for (const auto& [topic, after] : now.hanging_topics)
      hanging.emplace_back(ParamSet{{"topic", topic}, {"after", std::int64_t{after.count()}}});
    backlog.set("hanging", std::move(hanging));
  }
  if (now.last_backup) backlog.set("backup", *now.last_backup);
  if (const auto& key = node_.config.credential_key)
    backlog.set("key", trust::to_base64(trust::bytes_of(*key)));
  const auto name = std::string(kOwnerRecords) + node_.config.id.hex();
  const auto bytes = encode(backlog);
  // If the table has no room for the record, other nodes report the backlog as unknown.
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
    owner.queues = backlog_by_queue(told);
    if (const auto backup = told.get<WallTime>("backup"))
      owner.last_backup = turn_.wall - std::clamp(*backup, WallTime{}, turn_.wall);
    owner.revoked = owner.away && is_revoked_owner(told, node_.config);
    if (owner.away && settings_.is_retired(*id)) all.erase(*id);
  });
  for (const auto& [id, store] : parts_.replaced_stores) {
    if (!settings_.is_retired(id)) all.try_emplace(id, OwnerInfo{id, store.name, true});
  }
}

void BacklogService::read_troubled_topics(const NodeId& node, StoreParts& parts) {
  const auto record = map_at(parts.settings, std::string(kOwnerRecords) + node.hex());
  const auto for_each_topic = [&](std::string_view list, const auto& use) {
    for (const Value& entry : record.get<Value::Array>(list).value_or(Value::Array{})) {
      const auto fields = entry.as_map();
      if (!fields) continue;
      if (const auto topic = (*fields)->get<std::string>("topic")) use(*topic, **fields);
    }
  };
  for_each_topic("failing", [&](const std::string& topic, const ParamSet& fields) {
    if (const auto since = fields.get<WallTime>("since")) parts.failing_topics[topic] = *since;
  });
  for_each_topic("hanging", [&](const std::string& topic, const ParamSet& fields) {
    const auto after = fields.get<std::int64_t>("after");
    if (after && *after >= 0 && Millis{*after} <= std::chrono::floor<Millis>(Nanos::max()))
      parts.hanging_topics[topic] = Millis{*after};
  });
}

std::string BacklogService::last_name_of(const SharedSettings& settings, const NodeId& node) {
  return map_at(settings, std::string(kOwnerRecords) + node.hex())
      .get<std::string>("name")
      .value_or("");
}

}  // namespace headrace
