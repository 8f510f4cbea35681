#include "core/job_store/unique_keys.h"

#include "core/call/job/task_params.h"
#include "core/job_store/rows.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/messages.h"

namespace headrace::job {

Result<void> UniqueKeys::open(const Snapshot& snapshot) {
  return each_row(snapshot, keys::space(keys::Space::kUnique),
                  [&](BytesView key, BytesView sealed) -> Result<void> {
                    auto in = body_of(sealed);
                    std::string name(in.text(limits::kTopicBytes + 1 + limits::kJobKeyBytes));
                    const Holder holder{
                        in.id<JobId>(),
                        keys::KeyReader(key, keys::Space::kUnique).u64(),
                        Level::kDisk,
                        StoreTime{in.i64()},
                        std::string(in.at_end() ? "" : in.text(limits::kQueueNameBytes)),
                        in.at_end() ? JobId{} : in.id<JobId>()};
                    if (in.ok() && journal_.is_whole(holder.number)) enter(std::move(name), holder);
                    return {};
                  });
}

Result<void> UniqueKeys::has_room(std::size_t bytes) const {
  if (bytes == 0 || bytes_ + bytes <= limits::kUniqueBytes) return {};
  return fail(Code::kFull,
              std::to_string(holders_.size()) +
                  " unique keys are in use at this node; the limit for their total size is " +
                  std::to_string(limits::kUniqueBytes >> 20) +
                  " MiB: try again when some have been released");
}

const UniqueKeys::Holder* UniqueKeys::find(const std::string& name, const Now& now) const {
  const auto at = holders_.find(name);
  return at != holders_.end() && at->second.until > journal_.time(now) ? &at->second : nullptr;
}

bool UniqueKeys::passes_on(const Holder& holder, BytesView params) {
  return holder.until == StoreTime::max() && is_enqueued_by(params, holder.id);
}

void UniqueKeys::enter(std::string name, const Holder& holder) {
  if (const auto before = holders_.find(name); before != holders_.end()) erase(before);
  bytes_ += bytes_of(name);
  const auto at = holders_.emplace(std::move(name), holder).first;
  if (holder.until != StoreTime::max()) by_time_[{holder.until, holder.number}] = at;
}

void UniqueKeys::erase(Holders::iterator at) {
  const auto& [name, holder] = *at;
  if (holder.level != Level::kMemory) journal_.erase(keys::unique(holder.number));
  by_time_.erase({holder.until, holder.number});
  bytes_ -= bytes_of(name);
  holders_.erase(at);
}

void UniqueKeys::hold(Turn& turn, const Job& job) {
  const JobExtras& extras = *job.extras;
  const auto until =
      extras.unique_for != Millis{} ? journal_.time(turn) + extras.unique_for : StoreTime::max();
  auto name = name_of(job.topic, extras.unique);
  const Holder* before = find(name, turn);
  const JobId predecessor =
      before != nullptr && passes_on(*before, job.params) ? before->id : JobId{};
  hold(turn, std::move(name), {job.id, job.number, job.level, until, extras.queue, predecessor});
}

void UniqueKeys::hold(Turn& turn, std::string name, const Holder& holder) {
  if (holder.level != Level::kMemory) {
    Bytes body;
    wire::Writer(body).text(name).id(holder.id).i64(holder.until.count());
    const bool is_passed = !holder.predecessor.is_zero();
    if (!holder.queue.empty() || is_passed) wire::Writer(body).text(holder.queue);
    if (is_passed) wire::Writer(body).id(holder.predecessor);
    record::put(turn.batch_with_room(Level::kOs, bytes_of(name)), keys::unique(holder.number),
                kRecordVersion, body);
  }
  enter(std::move(name), holder);
}

bool UniqueKeys::release(const Job& job) {
  const auto at = holders_.find(name_of(job.topic, job.extras->unique));
  if (at == holders_.end()) return false;
  const Holder& holder = at->second;
  // The key of a finished job travels without the job, and gets another number at each arrival.
  const bool travelled =
      is_terminal(job.state) && holder.id == job.id && holder.until != StoreTime::max();
  if (holder.number != job.number && !travelled) return false;
  erase(at);
  return true;
}

void UniqueKeys::forget(const std::string& name, const JobId& holder) {
  if (const auto at = holders_.find(name); at != holders_.end() && at->second.id == holder)
    erase(at);
}

void UniqueKeys::forget_old(const Now& now) {
  constexpr unsigned kAtOnce = 4096;
  for (unsigned i = 0;
       i < kAtOnce && !by_time_.empty() && by_time_.begin()->first.first <= journal_.time(now);
       ++i) {
    erase(by_time_.begin()->second);
  }
}

}  // namespace headrace::job
