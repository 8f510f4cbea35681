#include "core/engine/placement_table.h"

#include "core/base/random_id.h"
#include "core/base/words.h"
#include "core/settings/retirement_record.h"
#include "core/value/value_codec.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace {
namespace {

constexpr std::string_view kHomeRecords = "$home.";  // Followed by a queue's name.
constexpr std::string_view kHeirRecords = "$heir.";  // Followed by the ID of the sending node.
constexpr std::string_view kFullRecords = "$full.";  // Followed by the ID of the full node.
constexpr std::string_view kHoldRecords = "$hold.";  // Followed by two node IDs and a queue's name.
constexpr std::string_view kWaitRecords = "$wait.";  // Followed by two node IDs.
constexpr std::string_view kAskRecords = "$ask.";    // Followed by two node IDs.
constexpr std::string_view kIdsRecords = "$ids.";    // Followed by the ID of the holder.
// Followed by the ID of the host. The name sorts before kHeirRecords, so that it arrives first.
constexpr std::string_view kOwedRecords = "$debt.";

std::string record_of(const OrderWait& wait) {
  return std::string(kWaitRecords) + wait.at.hex() + '.' + wait.owner.hex();
}

template <typename Record>
std::vector<Record> read_all(const SharedSettings& settings, std::string_view kind) {
  std::vector<Record> records;
  const auto& all = settings.table().all();
  for (auto at = all.lower_bound(kind); at != all.end() && at->first.starts_with(kind); ++at) {
    if (Record record; at->second.value && call::from_bytes(*at->second.value, record))
      records.push_back(std::move(record));
  }
  return records;
}

NodeId node_at(const ParamSet& record, std::string_view field) {
  return NodeId::parse(record.get<std::string>(field).value_or("")).value_or(NodeId{});
}

}  // namespace

// A cluster queue keeps its order at its home, unless a hand-over has taken its jobs elsewhere.
bool OrderWait::covers(const job::QueueSpec& queue) const {
  return (!only_listed && stage != Stage::kListedQueues && !queue.cluster) ||
         std::ranges::count(queues, queue.name) > 0;
}

std::optional<OrderWait::Hashes> OrderWait::groups_of(const std::string& queue) const {
  const auto found = std::ranges::find(groups, queue, &Groups::queue);
  return found != groups.end() ? std::optional(found->hashes) : std::nullopt;
}

ParamSet PlacementTable::read(std::string_view kind, const std::string& name) const {
  const StoredSetting* record = settings_.find(std::string(kind) + name);
  return record != nullptr ? decode_params(*record->value).value_or(ParamSet{}) : ParamSet{};
}

Result<void> PlacementTable::write(std::string_view kind, const std::string& name,
                                   const ParamSet& value) {
  return encode(value).and_then([&](const Bytes& bytes) {
    return settings_.change(std::string(kind) + name, bytes, random_id<wire::ChangeId>(random_))
        .map([](const auto&) {});
  });
}

// Without a value, the record is removed. A record that would stay as it is gets no new version.
Result<void> PlacementTable::replace(const std::string& record, const std::optional<Bytes>& value) {
  const StoredSetting* stored = settings_.find(record);
  if (stored != nullptr ? stored->value == value : !value) return {};
  return settings_
      .change(record, value ? std::optional<BytesView>(*value) : std::nullopt,
              random_id<wire::ChangeId>(random_))
      .map([](const auto&) {});
}

bool PlacementTable::concerns(std::string_view record) {
  return record.starts_with(kHomeRecords) || record.starts_with(kHeirRecords) ||
         record.starts_with(kFullRecords) || record.starts_with(kHoldRecords) ||
         record.starts_with(kWaitRecords) || record.starts_with(kIdsRecords) ||
         record.starts_with(kOwedRecords) || record.starts_with(kAskRecords) ||
         record.starts_with(kStoreNames);
}

bool PlacementTable::jobs_travel() const {
  const auto& all = settings_.table().all();
  for (const auto kind : {kHomeRecords, kHeirRecords}) {
    for (auto at = all.lower_bound(kind); at != all.end() && at->first.starts_with(kind); ++at) {
      if (at->second.value) return true;
    }
  }
  return false;
}

std::string PlacementTable::name_of(const NodeId& node) const { return owners_.name_of(node); }

bool PlacementTable::is_there(const NodeId& node) const {
  const auto* member = members_.find(node);
  return member != nullptr && member->live() && member->about().has_store &&
         !settings_.is_retired(node);
}

bool PlacementTable::is_full(const NodeId& node) const {
  return settings_.find(std::string(kFullRecords) + node.hex()) != nullptr;
}

Result<void> PlacementTable::set_full(bool full) {
  if (full) return write(kFullRecords, self_.hex(), {});
  return replace(std::string(kFullRecords) + self_.hex(), {});
}

std::vector<NodeId> PlacementTable::other_owners() const {
  std::vector<NodeId> owners;
  const auto& all = settings_.table().all();
  for (auto at = all.lower_bound(kStoreNames);
       at != all.end() && at->first.starts_with(kStoreNames); ++at) {
    const auto id = NodeId::parse(at->first.substr(kStoreNames.size()));
    if (at->second.value && id && *id != self_ && !is_retired(*id)) owners.push_back(*id);
  }
  // A new store can own jobs for seconds before its record arrives here.
  for (const auto& member : members_.members()) {
    const NodeId id = member.id();
    if (!member.about().has_store || id == self_ ||
        all.contains(std::string(kStoreNames) + id.hex()))
      continue;
    if (!members_.advert(id).empty()) owners.push_back(id);
  }
  return owners;
}

bool PlacementTable::may_inherit(const NodeId& node) const {
  return node != self_ && takes_jobs(node) && !members_.advert(node).empty() && !is_leaving(node);
}

// A set goes on with its dissolution after a failover.
bool PlacementTable::is_leaving(const NodeId& node) const {
  if (is_set(node) && has_begun_to_leave(node)) return true;
  const auto* member = members_.find(node);
  return member != nullptr &&
         read(kHeirRecords, node.hex()).get<std::uint64_t>("leaving") == member->life->incarnation;
}

bool PlacementTable::has_begun_to_leave(const NodeId& node) const {
  return read(kHeirRecords, node.hex()).contains("leaving");
}

std::uint64_t PlacementTable::heir_version(const NodeId& node) const {
  const StoredSetting* record = settings_.find(std::string(kHeirRecords) + node.hex());
  return record != nullptr ? record->stamp.counter : 0;
}

std::vector<NodeId> PlacementTable::hosts_of(const NodeId& set) const {
  std::vector<NodeId> hosts;
  for (const auto& member : members_.members()) {
    if (owners_.role(member.id()).hosts == set) hosts.push_back(member.id());
  }
  return hosts;
}

NodeId PlacementTable::used_by(const NodeId& node) const {
  const NodeId uses = successor(owners_.role(node).uses);
  return uses == node ? NodeId{} : uses;
}

NodeId PlacementTable::find_heir(const std::string& wanted) const {
  std::pair<Incarnation, NodeId> best{UINT64_MAX, {}};
  for (const auto& member : members_.members()) {
    const bool meant = wanted.empty()
                           ? !owners_.is_set(member.id()) && used_by(member.id()) != self_
                           : member.about().name == wanted || NodeId::parse(wanted) == member.id();
    if (meant && may_inherit(member.id()))
      best = std::min(best, {member.life->incarnation, member.id()});
  }
  return best.second;
}

Home PlacementTable::home(const std::string& queue) const {
  const auto record = read(kHomeRecords, queue);
  if (record.empty()) return {};
  return {node_at(record, "node"),
          fit_text(record.get<std::string>("name").value_or(""), limits::kNameBytes),
          node_at(record, "next"),
          record.get<std::uint64_t>("forces").value_or(0),
          record.contains("waits"),
          settings_.find(std::string(kHomeRecords) + queue)->stamp.counter,
          record.contains("untouched"),
          static_cast<std::uint32_t>(record.get<std::uint64_t>("undo").value_or(0)),
          record.contains("gathers"),
          record.get<std::uint64_t>("late").value_or(0)};
}

Result<void> PlacementTable::set_home(const std::string& queue, const Home& home) {
  ParamSet record{{"node", home.node.hex()}, {"name", name_of(home.node)}, {"forces", home.forces}};
  if (!home.next.is_zero()) record.set("next", home.next.hex());
  if (home.waits) record.set("waits", true);
  if (home.gathers) record.set("gathers", true);
  if (home.untouched) record.set("untouched", true);
  if (home.first_late != 0) record.set("late", home.first_late);
  if (home.undo_rank != 0) record.set("undo", std::uint64_t{home.undo_rank});
  return write(kHomeRecords, queue, record);
}

std::vector<Hold> PlacementTable::holds() const { return read_all<Hold>(settings_, kHoldRecords); }

Result<void> PlacementTable::set_hold(const Hold& hold) {
  const auto record =
      std::string(kHoldRecords) + hold.holder.hex() + '.' + hold.at.hex() + '.' + hold.queue;
  return replace(record, hold.runs.empty() ? std::nullopt : std::optional(call::to_bytes(hold)));
}

std::vector<OrderWait> PlacementTable::waits() const {
  return read_all<OrderWait>(settings_, kWaitRecords);
}

std::optional<OrderWait> PlacementTable::find_wait(const NodeId& at, const NodeId& owner) const {
  const auto found = read_all<OrderWait>(settings_, record_of({at, owner}));
  return found.empty() ? std::nullopt : std::optional(found.front());
}

std::uint64_t PlacementTable::version_of(const OrderWait& wait) const {
  return settings_.find(record_of(wait))->stamp.counter;
}

std::vector<AskedOwner> PlacementTable::asked_owners(const NodeId& asker) const {
  return read_all<AskedOwner>(settings_, std::string(kAskRecords) + asker.hex());
}

Result<void> PlacementTable::set_asked(const AskedOwner& asked, bool is_asked) {
  return replace(std::string(kAskRecords) + self_.hex() + '.' + asked.owner.hex(),
                 is_asked ? std::optional(call::to_bytes(asked)) : std::nullopt);
}

std::vector<OwedWork> PlacementTable::owed_work() const {
  return read_all<OwedWork>(settings_, kOwedRecords);
}

std::optional<OwedWork> PlacementTable::find_owed_work(const NodeId& host,
                                                       const NodeId& set) const {
  const auto found = read_all<OwedWork>(settings_, std::string(kOwedRecords) + host.hex());
  return !found.empty() && found.front().set == set ? std::optional(found.front()) : std::nullopt;
}

Result<void> PlacementTable::set_owed_work(const OwedWork& work) {
  return replace(std::string(kOwedRecords) + work.host.hex(),
                 work.set.is_zero() ? std::nullopt : std::optional(call::to_bytes(work)));
}

std::vector<StayingIds> PlacementTable::staying_ids() const {
  return read_all<StayingIds>(settings_, kIdsRecords);
}

Result<void> PlacementTable::set_staying_ids(const StayingIds& ids) {
  return replace(std::string(kIdsRecords) + ids.holder.hex(),
                 ids.at.is_zero() ? std::nullopt : std::optional(call::to_bytes(ids)));
}

Result<void> PlacementTable::set_wait(const OrderWait& wait) {
  return replace(record_of(wait), call::to_bytes(wait));
}

Result<void> PlacementTable::end_wait(const OrderWait& wait) {
  return replace(record_of(wait), {});
}

NodeId PlacementTable::last_heir(const NodeId& node) const {
  return node_at(read(kHeirRecords, node.hex()), "node");
}

Result<void> PlacementTable::stay() { return set_heir(last_heir(self_), false); }

Result<void> PlacementTable::set_heir(const NodeId& heir, bool leaving) {
  ParamSet record{{"node", heir.hex()}};
  if (leaving) record.set("leaving", members_.find(self_)->life->incarnation);
  return write(kHeirRecords, self_.hex(), record);
}

Result<void> PlacementTable::retire(const NodeId& heir, const std::vector<std::uint64_t>& receipts,
                                    std::uint64_t lost_results) {
  ParamSet record{{"heir", heir.hex()}, {"took", Value::Array(receipts.begin(), receipts.end())}};
  if (lost_results > 0) record.set(kLostResults, lost_results);
  return write(kStoreNames, self_.hex(), record);
}

NodeId PlacementTable::successor(NodeId node) const {
  for (std::set<NodeId> seen; settings_.has_retired_itself(node) && seen.insert(node).second;)
    node = node_at(read(kStoreNames, node.hex()), "heir");
  return node;
}

std::vector<NodeId> PlacementTable::succeeded() const {
  std::vector<NodeId> retired;
  if (settings_.is_retired(self_)) return retired;
  // From the records, since a node that has restarted does not know the members that left before.
  const auto& all = settings_.table().all();
  for (auto at = all.lower_bound(kStoreNames);
       at != all.end() && at->first.starts_with(kStoreNames); ++at) {
    const auto node = NodeId::parse(at->first.substr(kStoreNames.size()));
    if (!node || !settings_.is_retired(*node) || retired.size() == limits::kMembers) continue;
    const auto last = successor(*node);
    const auto* member = members_.find(last);
    const bool without_heir = settings_.is_retired(last) && (member == nullptr || !member->live());
    if (last == self_ || without_heir) retired.push_back(*node);
  }
  return retired;
}

bool PlacementTable::has_taken(const NodeId& retired, std::uint64_t receipt) const {
  const auto took = read(kStoreNames, retired.hex()).get<Value::Array>("took");
  return took && std::ranges::count(*took, Value(receipt)) > 0;
}

}  // namespace headrace
