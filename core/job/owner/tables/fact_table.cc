#include "core/job/owner/tables/fact_table.h"

#include <algorithm>

#include "core/base/invariant.h"
#include "core/call/fields.h"
#include "core/job_store/rows.h"
#include "core/wire/frame.h"

namespace headrace::job {
namespace {

constexpr std::uint32_t kMarkBuckets = 1'024;
// The retry of a part can raise its run by one. A stop covers such runs even if its clock is behind.
constexpr std::uint64_t kRunsOfParts = 1'000;
constexpr Millis kStopReleasedAfter{1'000};

keys::Key fact_row_key(const FactKey& key) {
  keys::Key row(keys::Space::kWorkflowFact);
  row.raw(key.root.raw()).u8(static_cast<std::uint8_t>(key.kind));
  return row.raw(key.scope.raw()).u64(key.through);
}

std::uint32_t mark_bucket(const JobId& root) {
  return static_cast<std::uint32_t>((root.high() ^ root.low()) % kMarkBuckets);
}

keys::Key mark_row_key(std::uint32_t bucket, const NodeId& owner) {
  return keys::Key(keys::Space::kTransferMark).u32(bucket).raw(owner.raw());
}

JobId tenant_scope(const Job& job) {
  const std::string& tenant = job.adder.names->tenant;
  return tenant.empty() ? JobId{} : JobId::from_halves(0, wire::cluster_hash(tenant));
}

}  // namespace

Result<void> FactTable::open(const Now& now, const Snapshot& snapshot) {
  const auto read_fact = [&](BytesView, BytesView sealed) -> Result<void> {
    if (WorkflowFact fact; call::from_bytes(body_of(sealed).rest(), fact)) {
      entries_[fact.key] = {fact, now.mono};
      // The progress of a fact is not stored, and the crash may have come before any of these
      // steps.
      for (auto* keys : {&to_apply_, &to_spread_, &unshared_}) keys->insert(fact.key);
    }
    return {};
  };
  const auto read_mark = [this](BytesView key, BytesView sealed) -> Result<void> {
    keys::KeyReader name(key, keys::Space::kTransferMark);
    const auto bucket = name.u32();
    const auto owner = name.raw(sizeof(NodeId));
    auto in = body_of(sealed);
    const auto run = in.u64();
    // A damaged mark must not excuse its owner from confirming a stop.
    if (name.done()) marks_[{bucket, NodeId::from_raw(owner)}] = in.ok() ? run : UINT64_MAX;
    return {};
  };
  return each_row(snapshot, keys::space(keys::Space::kWorkflowFact), read_fact).and_then([&] {
    return each_row(snapshot, keys::space(keys::Space::kTransferMark), read_mark);
  });
}

// --- Changes.

WorkflowFact FactTable::fact_about(const Job& job, FactKind kind) const {
  const bool is_traced = !job.add().is_zero();
  return {.key = {job.first_root(), kind, is_traced ? job.add() : job.id, job.run()},
          .origin = conditions.self,
          .since = job.link->run == 0 && job.link->copy == 0 ? job.run() : 0,
          .everywhere = !is_traced && conditions.jobs_travel};
}

// A tenant can give its root the ID of another workflow.
WorkflowFact FactTable::stop_of(const Job& root) const {
  WorkflowFact stop = fact_about(root, FactKind::kStopped);
  const JobId tenant = tenant_scope(root);
  const bool covers_only_add = root.state == JobState::kSucceeded ||
                               root.first_root() != root.root() ||
                               (root.extended->id_from_tenant && tenant.is_zero());
  if (!covers_only_add) stop.key.scope = tenant;
  return stop;
}

bool FactTable::store(Turn& turn, const WorkflowFact& fact) {
  if (!entries_.try_emplace(fact.key, Entry{fact, turn.mono}).second) return false;
  WriteBatch row;
  record::put(row, fact_row_key(fact.key), kRecordVersion, call::to_bytes(fact));
  turn.batch(Level::kDisk);
  journal_.attach(row);
  return true;
}

void FactTable::declare(Turn& turn, const WorkflowFact& fact) {
  if (!store(turn, fact)) return;
  for (auto* keys : {&to_apply_, &to_spread_, &unshared_}) keys->insert(fact.key);
}

void FactTable::request_stop(Turn& turn, WorkflowFact stop) {
  auto& through = stop.key.through;
  // A stop with the same key as an earlier stop would be ignored as a repeat.
  if (const Entry* last = newest_stop(stop.key.root))
    through = std::max(through, last->fact.key.through);
  through = std::max(through + kRunsOfParts, current_run(turn, stop.key.root));
  if (!store(turn, stop)) return;
  unreleased_[stop.key] = turn.mono + kStopReleasedAfter;
  release_at_ = std::min(release_at_, unreleased_[stop.key]);
  unshared_.insert(stop.key);
}

void FactTable::postpone_release(const Now& now, const Job& job) {
  for (const Entry* entry : covering(job)) {
    if (const auto at = unreleased_.find(entry->fact.key); at != unreleased_.end())
      at->second = now.mono + kStopReleasedAfter;
  }
}

void FactTable::release(const FactKey& key) {
  if (unreleased_.erase(key) > 0) to_apply_.insert(key);
  to_spread_.insert(key);
}

void FactTable::release_overdue(const Now& now) {
  if (now.mono < next_release()) return;
  release_at_ = kNever;
  for (auto at = unreleased_.begin(); at != unreleased_.end();) {
    const auto [key, due] = *at++;
    due <= now.mono ? release(key) : void(release_at_ = std::min(release_at_, due));
  }
}

void FactTable::receive(Turn& turn, const WorkflowFact& fact) {
  if (store(turn, fact)) to_apply_.insert(fact.key);
}

// Other owners may still have the fact, so a retry must come after it even if this clock is behind.
void FactTable::erase(Turn& turn, const FactKey& key) {
  if (key.through > run_at(turn.wall))
    mark(turn, mark_bucket(key.root), conditions.self, key.through);
  journal_.erase(fact_row_key(key));
  journal_.touch();
  for (auto* keys : {&to_apply_, &to_spread_, &unshared_}) keys->erase(key);
  unreleased_.erase(key);
  entries_.erase(key);
}

void FactTable::apply_again(Entry& entry) {
  entry.is_applied = false;
  to_apply_.insert(entry.fact.key);
}

void FactTable::mark_transfer(Turn& turn, const Job& job, const NodeId& owner) {
  if (job.in_workflow()) mark(turn, mark_bucket(job.first_root()), owner, job.run());
}

void FactTable::mark(Turn& turn, std::uint32_t bucket, const NodeId& owner, std::uint64_t run) {
  auto& newest = marks_[{bucket, owner}];
  if (newest >= run) return;
  newest = run;
  put_number(turn.batch(Level::kOs), mark_row_key(bucket, owner), newest);
}

void FactTable::merge_marks(Turn& turn, const std::function<bool(const NodeId&)>& is_retired) {
  for (auto at = marks_.begin(); at != marks_.end();) {
    const auto [key, run] = *at++;
    const auto& [bucket, owner] = key;
    if (owner.is_zero() || owner == conditions.self || !is_retired(owner)) continue;
    mark(turn, bucket, {}, run);
    turn.batch(Level::kOs).erase(mark_row_key(bucket, owner));
    marks_.erase(key);
  }
}

// --- Queries.

std::vector<FactTable::Entry*> FactTable::covering(const Job& job) {
  using enum FactKind;
  std::vector<Entry*> found;
  if (!job.in_workflow()) return found;
  const JobId& root = job.first_root();
  if (const auto at = entries_.lower_bound({root}); at == entries_.end() || at->first.root != root)
    return found;
  const auto add_all = [&](FactKind kind, const JobId& scope) {
    const auto end = entries_.upper_bound({root, kind, scope, UINT64_MAX});
    for (auto at = entries_.lower_bound({root, kind, scope, job.run()}); at != end; ++at)
      found.push_back(&at->second);
  };
  add_all(kDuplicate, job.add());
  for (const JobId& scope : std::set{JobId{}, job.add(), tenant_scope(job)})
    add_all(kStopped, scope);
  add_all(kPartFailed, job.link->scope);
  // A part that has been released must not be changed again.
  if (job.extended->awaits_root) add_all(kAccepted, job.add());
  return found;
}

FactKind FactTable::cause_of_stop(const Now& now, const Job& job) {
  // covering() returns the facts in the order of their precedence.
  const auto facts = covering(job);
  const FactKind kind = facts.empty() ? FactKind::kNone : facts.front()->fact.key.kind;
  if (kind == FactKind::kDuplicate || kind == FactKind::kStopped) return kind;
  if (job.link->deadline.value_or(WallTime::max()) <= now.wall) return FactKind::kDeadline;
  return kind == FactKind::kPartFailed ? kind : FactKind::kNone;
}

bool FactTable::holds_back(const Job& job) {
  return job.in_workflow() &&
         (job.number < conditions.unchecked_below || job.extended->awaits_root);
}

std::uint64_t FactTable::uncovered_run(const Job& job) {
  auto run = job.run();
  for (const Entry* entry : covering(job)) run = std::max(run, entry->fact.key.through + 1);
  return run;
}

std::uint64_t FactTable::current_run(const Now& now, const JobId& root) const {
  auto run = run_at(now.wall);
  for (const NodeId& owner : partners(root, run)) {
    const auto marked = marks_.at({mark_bucket(root), owner});
    if (marked != UINT64_MAX) run = std::max(run, marked);  // That value stands for a damaged row.
  }
  return run;
}

std::vector<NodeId> FactTable::partners(const JobId& root, std::uint64_t since) const {
  std::vector<NodeId> owners;
  const auto bucket = mark_bucket(root);
  for (auto at = marks_.lower_bound({bucket, {}}); at != marks_.end() && at->first.first == bucket;
       ++at) {
    if (at->second >= since) owners.push_back(at->first.second);
  }
  return owners;
}

FactTable::Entry* FactTable::find(const FactKey& key) {
  const auto at = entries_.find(key);
  return at != entries_.end() ? &at->second : nullptr;
}

const FactTable::Entry* FactTable::newest_stop(const JobId& root) const {
  const Entry* newest = nullptr;
  const auto end = entries_.lower_bound({root, FactKind::kPartFailed});
  for (auto at = entries_.lower_bound({root, FactKind::kStopped}); at != end; ++at) {
    if (newest == nullptr || newest->fact.key.through < at->first.through) newest = &at->second;
  }
  return newest;
}

void FactTable::invariants() const {
  const auto is_stored = [this](const FactKey& key) { return entries_.contains(key); };
  for (const auto* keys : {&to_apply_, &to_spread_, &unshared_}) {
    HEADRACE_INVARIANT(std::ranges::all_of(*keys, is_stored),
                       "Only a stored fact is applied, spread or given to a successor.");
  }
  for (const auto& [key, due] : unreleased_) {
    HEADRACE_INVARIANT(is_stored(key) && key.kind == FactKind::kStopped && release_at_ <= due,
                       "A timer releases each stop that waits for its caller.");
    HEADRACE_INVARIANT(!to_spread_.contains(key), "A stop is spread only after its release.");
  }
  for (const auto& [key, entry] : entries_) {
    HEADRACE_INVARIANT(entry.fact.key == key && key.kind != FactKind::kNone,
                       "A fact is listed under its own key.");
    HEADRACE_INVARIANT(
        !entry.is_applied || !to_apply_.contains(key) || key.kind == FactKind::kStopped,
        "A fact that must be applied again is not confirmed to other owners.");
  }
}

}  // namespace headrace::job
