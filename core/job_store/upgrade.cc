#include "core/job_store/upgrade.h"

#include <map>
#include <set>

#include "core/job_store/journal.h"
#include "core/job_store/rows.h"
#include "core/store/meta.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/messages.h"

namespace headrace::job {
namespace {

namespace old = keys::format1;

constexpr std::size_t kReleasedFields = 21;
constexpr std::size_t kOldPayloadInRow = 4096;
constexpr std::size_t kStepBytes = 8 << 20;
constexpr LaneNumber kPriorities = 10;

bool decode_old_job(BytesView body, Job& job, std::uint32_t& topic) {
  wire::Reader in(body);
  const auto fields = in.array(64);
  if (fields < kReleasedFields) in.fail();
  job.id = in.id<JobId>();
  job.foreign_id = in.boolean();
  in.u32();  // The queue, of which format 1 had only one.
  topic = in.u32();
  job.priority = static_cast<std::uint8_t>(in.u64(kPriorities - 1));
  job.level = static_cast<Level>(in.u64(static_cast<std::uint64_t>(Level::kOs)));
  job.attempts = in.u32();
  job.deliveries = in.u32();
  job.max_attempts = in.u32();
  job.added = in.time();
  if (!in.try_nil()) job.due = in.time();
  job.params = in.bin(limits::kParamsBytes);
  job.payload = in.bin(kOldPayloadInRow);
  job.payload_bytes = in.u64(limits::kJobPayloadBytes);
  for (auto left = in.array(limits::kErrorsKept); left > 0 && in.ok(); --left) {
    job.errors.emplace_back(in.bin(limits::kErrorBytes));
  }
  if (in.array(2) != 2) in.fail();
  job.answered = {in.u64(), in.u64()};
  job.state = static_cast<JobState>(in.u64(static_cast<std::uint64_t>(kLastJobState)));
  if (!in.try_nil()) job.consumer = in.id<NodeId>();
  if (in.array(2) != 2) in.fail();
  if (!in.try_nil()) job.started = in.time();
  if (!in.try_nil()) job.finished = in.time();
  job.result = in.bin(limits::kResultInRow);
  job.error = in.bin(limits::kErrorBytes);
  if (fields > kReleasedFields) job.traceback = in.bin(wire::kTracebackBytes);
  job.result_bytes =
      fields > kReleasedFields + 1 ? in.u64(limits::kResultBytes) : job.result.size();
  return in.ok();
}

class Upgrade final {
 public:
  Upgrade(Store& store, const Now& now, const Log& note) : store_(store), turn_(now), note_(note) {}

  Result<void> run(const NodeId& node) {
    auto done = begin(node);
    if (done) done = in_steps(old::kJob, [&](BytesView key, BytesView row) { move_job(key, row); });
    for (const auto space :
         {old::kActive, old::kDelayed, old::kHistory, old::kReady, old::kTopic}) {
      if (done) done = in_steps(space, [&](BytesView key, BytesView) { journal_.erase(key); });
    }
    if (!done) return done;
    journal_.erase(keys::meta("ready-numbers"));
    journal_.erase(old::job_numbers());
    return write(true);
  }

 private:
  Result<void> begin(const NodeId& node) {
    const auto taken = store_.snapshot();
    if (!taken) return fail(taken.error());
    const Snapshot& snapshot = **taken;
    std::uint64_t jobs = 0, bytes = 0;
    for (const auto space :
         {old::kActive, old::kDelayed, old::kHistory, old::kJob, old::kReady, old::kTopic}) {
      auto read = each_row(snapshot, keys::space(space), [&](BytesView key, BytesView sealed) {
        jobs += space == old::kJob ? 1 : 0;
        bytes += space == old::kJob ? sealed.size() : 0;
        return space == old::kActive || space == old::kTopic ? learn(space, key, sealed)
                                                             : Result<void>{};
      });
      if (!read) return read;
    }
    if (const auto disk = store_.stats(); disk && disk->free_bytes < bytes) {
      return fail(Code::kFull, "upgrading the store from format 1 needs " +
                                   std::to_string((bytes >> 20) + 1) +
                                   " MiB of free disk space: free some space and start again");
    }
    if (jobs > 0) {
      note_(LogCode::warning("store.upgrading"),
            "upgrading " + std::to_string(jobs) + " jobs from store format 1");
    }
    meta::set_format_version(turn_.batch(Level::kDisk), meta::kFormatVersion);
    return journal_.open(turn_, snapshot, node, {[](auto...) {}, [](const auto&) {}});
  }

  Result<void> learn(keys::Space space, BytesView key, BytesView sealed) {
    auto in = body_of(sealed);
    keys::KeyReader number(key, space);
    if (space == old::kActive) {
      const auto dispatch = decode_dispatch(in);
      if (in.ok()) dispatches_[number.u64()] = dispatch;  // Otherwise the job runs again.
      return {};
    }
    topics_[number.u32()] = in.text(limits::kTopicBytes);
    if (!in.ok()) return damaged("the row of a topic");
    return {};
  }

  // Each step has its own snapshot, so that the space of the old rows is freed for the new ones.
  Result<void> in_steps(keys::Space space, const std::function<void(BytesView, BytesView)>& use) {
    for (Bytes from(keys::space(space).view()); !from.empty();) {
      const auto snapshot = store_.snapshot();
      if (!snapshot) return fail(snapshot.error());
      const auto at = (*snapshot)->cursor();
      const auto more = [&] { return at->valid() && keys::in_space(at->key(), space); };
      at->seek(from);
      for (std::size_t bytes = 0; more() && bytes < kStepBytes; at->next()) {
        bytes += at->key().size() + at->value().size();
        use(at->key(), at->value());
        journal_.cut(turn_);
      }
      if (auto status = at->status(); !status) return status;
      from = more() ? at->key() : BytesView{};
      if (auto written = write(false); !written) return written;
    }
    return {};
  }

  void move_job(BytesView key, BytesView sealed) {
    Job job;
    job.number = keys::KeyReader(key, old::kJob).u64();
    std::uint32_t topic = 0;
    const auto opened = record::open(sealed);
    if (!opened || !decode_old_job(opened->body, job, topic)) {
      return note_(
          LogCode::warning("store.job_not_upgraded"),
          "the record of job " + std::to_string(job.number) + " is damaged and was not upgraded");
    }
    job.topic = topics_[topic];
    if (job.state == JobState::kSucceeded) {
      job.payload = {};
      if (job.payload_bytes > kOldPayloadInRow) journal_.erase(keys::payload(job.number));
    }
    if (is_terminal(job.state)) {
      job.stamp = std::min(job.finished.value_or(turn_.wall), turn_.wall).time_since_epoch();
    } else {
      job.lane = topic * kPriorities + job.priority;
      if (lanes_.insert(job.lane).second) Journal::put_lane(turn_, job.lane, job.lane_name());
      if (const auto at = dispatches_.find(job.number); at != dispatches_.end())
        job.dispatch = at->second;
    }
    journal_.add(turn_, job);
    journal_.erase(key);
  }

  Result<void> write(bool sync) {
    journal_.flush(turn_);
    for (const auto& commit : turn_.end().commits) {
      if (auto written = store_.write(commit.batch, sync); !written) return written;
    }
    return {};
  }

  Store& store_;
  Turn turn_;
  const Log& note_;
  Journal journal_{{}};
  std::map<std::uint32_t, std::string> topics_;
  std::map<std::uint64_t, Dispatch> dispatches_;
  std::set<LaneNumber> lanes_;
};

}  // namespace

Result<void> upgrade(Store& store, const NodeId& node, const Now& now, const Log& note) {
  // Each owner of format 1 wrote this row first, and it is the last one to go.
  const auto counter =
      store.snapshot().and_then([](const auto& rows) { return rows->get(old::job_numbers()); });
  if (!counter) return fail(counter.error());
  return *counter ? Upgrade(store, now, note).run(node) : Result<void>{};
}

}  // namespace headrace::job
