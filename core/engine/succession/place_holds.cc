#include "core/engine/succession/place_holds.h"

#include <algorithm>
#include <set>

namespace headrace {
namespace {

constexpr Millis kReviewHoldsEvery{200};

const Hold::Run* find_run(const Hold& hold, std::uint64_t job) {
  const auto at = std::ranges::lower_bound(hold.runs, job, {}, &Hold::Run::job);
  return at != hold.runs.end() && at->job == job ? &*at : nullptr;
}

}  // namespace

MonoTime PlaceHolds::plan(const Now& now, const NodeId& heir, bool may_write) {
  auto before = std::exchange(own_, {});
  for (const Hold& hold : where_.holds()) {
    if (hold.holder != self_) continue;
    const Name name{hold.queue, hold.at};
    const auto known = before.find(name);
    Own& own = own_[name] =
        known != before.end() ? std::move(known->second) : Own{.records = settings_.table().top()};
    own.hold = hold;
    if (may_write) review(own, heir);
  }
  return own_.empty() ? kNever : now.mono + kReviewHoldsEvery;
}

bool PlaceHolds::write(Own& own, Hold hold) {
  if (hold == own.hold) return true;
  if (!where_.set_hold(hold)) return false;
  own.hold = std::move(hold);
  return true;
}

void PlaceHolds::review(Own& own, const NodeId& heir) {
  Hold hold = own.hold;
  const job::QueueSpec* spec = owner_.queues().find(hold.queue);
  if (spec == nullptr) return void(write(own, {self_, hold.at, hold.queue}));
  const job::Queue& queue = owner_.queue(*spec);
  const auto running = owner_.exporter().running_jobs(queue);
  for (Hold::Run& run : hold.runs) {
    const auto at = std::ranges::lower_bound(running, run.job, {}, &job::RunningJob::number);
    // A run that waits for another job lends its slot, and that job may need the slot at the other
    // owner.
    run.lends = at != running.end() && at->number == run.job && at->lends;
  }
  write(own, std::move(hold));
  // JobTransfer releases the jobs that it can send after their runs. The other jobs stay here.
  const bool follow = own.hold.at == heir && !spec->cluster;
  if (!follow) release(spec->name, own.hold.at, ended_runs(queue, own.hold.at));
}

bool PlaceHolds::cover(const Now& now, const job::Queue& queue, const NodeId& at) {
  const Name name{queue.spec.name, at};
  const auto known = own_.find(name);
  if (known == own_.end() && !job::is_limited(queue) && !owner_.known_adds().has_keys())
    return true;
  Hold hold = known != own_.end() ? known->second.hold : Hold{self_, at, queue.spec.name};
  const auto held = hold.runs.size();
  for (const job::RunningJob& run : owner_.exporter().running_jobs(queue)) {
    if (find_run(hold, run.number) != nullptr) continue;
    // Such a run takes no place, and has no unique key that the other owner would ask about.
    if (!run.limited && (run.key_hash == 0 || queue.spec.cluster)) continue;
    hold.runs.insert(std::ranges::lower_bound(hold.runs, run.number, {}, &Hold::Run::job),
                     {run.number, run.grouped, run.group, run.lends, run.key_hash});
  }
  if (hold.runs.empty()) return true;
  Own& own = own_[name];
  if (hold.runs.size() > held) {
    if (queue.spec.cluster || hold.runs.size() > limits::kParcelJobs || !where_.may_inherit(at) ||
        !write(own, std::move(hold)))
      return false;
    own.records = settings_.table().top();
    own.shared = false;
  }
  // A later job could start at the other owner if the job arrived before the record.
  own.shared = own.shared || settings_.share_with(now.mono, at, own.records);
  return own.shared;
}

bool PlaceHolds::is_held(const std::string& queue, const NodeId& at, std::uint64_t job) const {
  const auto own = own_.find({queue, at});
  return own != own_.end() && find_run(own->second.hold, job) != nullptr;
}

std::vector<std::uint64_t> PlaceHolds::ended_runs(const job::Queue& queue, const NodeId& at) {
  const auto own = own_.find({queue.spec.name, at});
  if (own == own_.end()) return {};
  std::set<std::uint64_t> running;
  std::set<std::string> busy_groups;
  for (const job::RunningJob& run : owner_.exporter().running_jobs(queue)) {
    if (find_run(own->second.hold, run.number) == nullptr) continue;
    running.insert(run.number);
    if (run.grouped) busy_groups.insert(run.group);
  }
  std::vector<std::uint64_t> ended;
  for (const Hold::Run& run : own->second.hold.runs) {
    // A job that follows now would start there while another job of its group still runs here.
    if (!running.contains(run.job) && !(run.grouped && busy_groups.contains(run.group)))
      ended.push_back(run.job);
  }
  return ended;
}

void PlaceHolds::release(const std::string& queue, const NodeId& at,
                         const std::vector<std::uint64_t>& jobs) {
  const auto own = own_.find({queue, at});
  if (own == own_.end()) return;
  Hold hold = own->second.hold;
  std::erase_if(hold.runs,
                [&](const Hold::Run& run) { return std::ranges::binary_search(jobs, run.job); });
  // If the record cannot be written, the next plan() reads the old record, and the release repeats.
  if (!write(own->second, hold)) own->second.hold = std::move(hold);
}

}  // namespace headrace
