#include "core/job/owner/tables/caller_order.h"

#include <algorithm>
#include <vector>

#include "core/base/invariant.h"
#include "core/job_store/rows.h"
#include "core/store/keys.h"
#include "core/store/record.h"
#include "headrace/limits/clients.h"

namespace headrace::job {
namespace {

keys::Key order_mark_key(std::uint64_t caller, std::uint64_t order) {
  return keys::Key(keys::Space::kCallerOrder).u64(caller).u64(order);
}

}  // namespace

Result<void> CallerOrder::open(const Snapshot& snapshot) {
  const auto read = [this](BytesView key, BytesView sealed) -> Result<void> {
    keys::KeyReader name(key, keys::Space::kCallerOrder);
    const auto id = name.u64(), order = name.u64();
    auto in = body_of(sealed);
    const auto position = in.u64();
    const auto time = in.time();
    if (!name.done() || !in.ok()) return {};
    Caller& caller = callers_[id];
    caller.marks[order] = position;
    caller.marked_at = std::max(caller.marked_at, time);
    ++marks_;
    return {};
  };
  return each_row(snapshot, keys::space(keys::Space::kCallerOrder), read);
}

std::uint64_t order_of(const QueueTable& table, const std::string& topic, const JobExtras& extras) {
  const QueueSpec& queue = table.of(topic, extras.queue);
  const auto group = group_name(queue.shape.type, topic, extras.key);
  return group ? wire::cluster_hash((queue.name + ' ').append(*group)) : 0;
}

std::uint64_t CallerOrder::order_of(const NewJob& job) const {
  return job::order_of(*queues_.table(), job.topic, *job.extras);
}

Result<void> CallerOrder::check(const call::AddLabel& label, const NewJob& job) const {
  const auto caller = marks_ == 0 ? callers_.end() : callers_.find(label.caller);
  if (caller == callers_.end() || caller->second.marks.empty()) return {};
  const auto mark = caller->second.marks.find(order_of(job));
  if (mark == caller->second.marks.end() || mark->second <= label.position) return {};
  return fail(Code::kFull,
              "the job of topic " + job.topic +
                  " was not added: the first try was refused or lost, and a later job with the "
                  "same key or ordered queue has been stored since; add the job again if it may "
                  "run after that later job");
}

void CallerOrder::on_new_job(Turn& turn, const call::AddLabel& label, const NewJob& job) {
  if (label.caller == 0) return;
  Caller& caller = arrive(turn, label);
  // The caller repeats no add before `oldest`. Waiting for `prune_at` avoids a scan for each job.
  if (!caller.marks.empty() && label.oldest >= caller.prune_at)
    prune(turn, label.caller, caller, label.oldest);
  const bool in_memory = job.level == Level::kMemory;
  // A restart loses such a job but keeps the later stored jobs, which opens a gap after the fact.
  if (in_memory) caller.memory_below = std::max(caller.memory_below, label.position + 1);
  const auto missing_below = std::max(caller.gaps_below, in_memory ? 0 : caller.memory_below);
  // A mark costs a row, so it is written only while the caller may still repeat a missing add.
  const auto order = label.oldest < std::min(label.position, missing_below) ? order_of(job) : 0;
  if (order == 0) return;
  if (caller.marks.insert_or_assign(order, label.position).second) ++marks_;
  caller.marked_at = turn.wall;
  Bytes body;
  wire::Writer(body).u64(label.position).time(turn.wall);
  record::put(turn.batch_with_room(Level::kOs, keys::Key::kCapacity),
              order_mark_key(label.caller, order), kRecordVersion, body);
}

void CallerOrder::on_complete(Turn& turn, const call::AddLabel& label) {
  if (label.caller == 0) return;
  Caller& caller = arrive(turn, label);
  caller.next = std::max(caller.next, label.position + 1);
}

CallerOrder::Caller& CallerOrder::arrive(Turn& turn, const call::AddLabel& label) {
  // The factor of two spreads the cost of the sorting over many callers.
  if (callers_.size() > 2 * limits::kOrderedCallers || marks_ > 2 * limits::kOrderMarks)
    forget_old_callers(turn);
  Caller& caller = callers_[label.caller];
  if (label.position > caller.next) caller.gaps_below = std::max(caller.gaps_below, label.position);
  return caller;
}

void CallerOrder::prune(Turn& turn, std::uint64_t id, Caller& caller, std::uint64_t up_to) {
  marks_ -= std::erase_if(caller.marks, [&](const auto& mark) {
    caller.prune_at = std::max(caller.prune_at, mark.second);
    if (mark.second > up_to) return false;
    turn.batch_with_room(Level::kOs, keys::Key::kCapacity).erase(order_mark_key(id, mark.first));
    return true;
  });
}

// The callers without marks go first. The next add of such a caller merely counts as a gap.
void CallerOrder::forget_old_callers(Turn& turn) {
  std::vector<std::pair<WallTime, std::uint64_t>> by_age;
  by_age.reserve(callers_.size());
  for (const auto& [id, caller] : callers_)
    by_age.emplace_back(caller.marks.empty() ? WallTime{} : caller.marked_at, id);
  std::ranges::sort(by_age);
  for (const auto& [time, id] : by_age) {
    if (callers_.size() <= limits::kOrderedCallers && marks_ <= limits::kOrderMarks) return;
    prune(turn, id, callers_.at(id), UINT64_MAX);
    callers_.erase(id);
  }
}

void CallerOrder::invariants() const {
  std::size_t marks = 0;
  for (const auto& [id, caller] : callers_) {
    marks += caller.marks.size();
    HEADRACE_INVARIANT(id != 0 && !caller.marks.contains(0),
                       "Only a job with a label and an order gets a mark.");
    const auto follows_gap = [](const auto& mark) { return mark.second > 0; };
    HEADRACE_INVARIANT(std::ranges::all_of(caller.marks, follows_gap),
                       "A mark has a position that some earlier add can precede.");
  }
  HEADRACE_INVARIANT(marks == marks_, "The count of marks agrees with the callers.");
  HEADRACE_INVARIANT(
      callers_.size() <= 2 * limits::kOrderedCallers + 1 && marks_ <= 2 * limits::kOrderMarks + 1,
      "The callers and their marks stay within their limits.");
}

}  // namespace headrace::job
