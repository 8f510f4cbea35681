// One id is one job, wherever the job is: the owner's side of tombstones, and the check of arriving
// jobs against the ids that the store has.
#include "core/job/owner/job_owner.h"
#include "headrace/limits/fields.h"

namespace headrace::job {
namespace {

constexpr std::size_t kSweptSegments = limits::kIdsInQuestion / kSegmentJobs;

bool is_same_job(const Job& arriving, const Job& here) {
  if (here.extended->moved) return false;  // the job is coming back
  return here.purged || std::tie(arriving.topic, arriving.params, arriving.payload_bytes) ==
                            std::tie(here.topic, here.params, here.payload_bytes);
}

}  // namespace

// --- Tombstones.

MonoTime JobOwner::next_tombstones(const Now& now) const {
  const auto due = journal_.segments().tombstones().next_due();
  return due == StoreTime::max() ? kNever : wake_time(now.mono, time(now), due);
}

void JobOwner::read_tombstones(Turn& turn, std::function<void(Turn&, std::vector<Job>)> done) {
  SegmentIndex& index = journal_.segments();
  auto segments = index.tombstones().take_due(time(turn), kSweptSegments);
  std::erase_if(segments, [&](std::uint64_t segment) { return !index.has(segment); });
  turn.search([this, segments, done = std::move(done)](const Snapshot& store) -> Continuation {
    auto read = std::make_shared<Result<std::vector<Job>>>(read_moved_away(store, segments));
    return [this, segments, done, read](Turn& later) {
      TombstoneTimes& times = journal_.segments().tombstones();
      const auto again = time(later) + kIdKept;
      if (!*read) {
        for (const auto segment : segments) times.add(segment, again);
        return done(later, {});
      }
      for (const Job& job : **read) times.add(segment_of(job.number), again);
      std::erase_if(**read, [](const Job& job) { return !job.purged; });
      done(later, std::move(**read));
    };
  });
}

void JobOwner::erase_tombstones(Turn& turn, std::vector<Job> tombstones) {
  for (Job& tombstone : tombstones) journal_.lift_tombstone(turn, tombstone);
}

// --- Arriving jobs.

struct JobOwner::Screening {
  TransferBatch transfer;
  MayMerge may_merge;
  Screened done;
  std::uint64_t began = 0;  // by CallerIds
  // Jobs that this node had sent when the lookups began. The other node may have taken such a job
  // and sent it back already, and then the copy here is about to go.
  std::set<std::uint64_t> sent{};
  std::set<JobId> duplicates{};
};

void JobOwner::drop_duplicates(Turn& turn, TransferBatch transfer, MayMerge may_merge,
                               Screened done) {
  if (transfer.jobs.empty()) return done(turn, std::move(transfer));
  screen(std::make_shared<Screening>(Screening{std::move(transfer), may_merge, std::move(done)}));
}

void JobOwner::screen(const std::shared_ptr<Screening>& screening) {
  screening->began = ids_.now();
  screening->sent.clear();
  for (const auto& [number, left_lane] : sent_) screening->sent.insert(number);
  for (const Job& job : screening->transfer.jobs) {
    ids_.begin_lookup(job.id);
    // A job whose lookup fails is taken: a second run is better than none.
    lookups_.ask({Lookups::Depth::kContents, journal_.numbers().number_in(job.id), job.id},
                 [this, screening, &job](Turn& turn, const Result<Lookups::Found>& found) {
                   if (found && found->job && is_same_job(job, *found->job) &&
                       !screening->sent.contains(found->job->number))
                     screening->duplicates.insert(job.id);
                   if (&job == &screening->transfer.jobs.back()) screened(turn, screening);
                 });
  }
}

void JobOwner::screened(Turn& turn, const std::shared_ptr<Screening>& screening) {
  auto& jobs = screening->transfer.jobs;
  bool added_meanwhile = false;
  for (const Job& job : jobs) added_meanwhile |= ids_.end_lookup(job.id, screening->began);
  if (added_meanwhile) return screen(screening);
  std::erase_if(jobs, [&](const Job& job) {
    const auto unstored = find_memory_job(job.id);
    const bool in_memory =
        unstored && is_same_job(job, *unstored) && !screening->sent.contains(unstored->number);
    return (in_memory || screening->duplicates.contains(job.id)) && screening->may_merge(job);
  });
  screening->done(turn, std::move(screening->transfer));
}

}  // namespace headrace::job
