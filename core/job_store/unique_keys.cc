#include "core/job_store/unique_keys.h"

#include "core/call/job/task_params.h"
#include "core/job_store/rows.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/messages.h"

namespace headrace::job {
namespace {

void write_row(Turn& turn, std::string_view name, const UniqueKeys::Holder& holder) {
  if (holder.level == Level::kMemory) return;
  Bytes body;
  wire::Writer(body).text(name).id(holder.id).i64(holder.until.count());
  const bool has_flags = holder.is_asked_for || holder.outlasts_window;
  const bool names_predecessor = !holder.predecessor.is_zero() || has_flags;
  if (!holder.queue.empty() || names_predecessor) wire::Writer(body).text(holder.queue);
  if (names_predecessor) wire::Writer(body).id(holder.predecessor);
  if (has_flags) wire::Writer(body).boolean(holder.is_asked_for);
  if (holder.outlasts_window) wire::Writer(body).boolean(true);
  record::put(turn.batch_with_room(Level::kOs, UniqueKeys::bytes_of(body)),
              keys::unique(holder.number), kRecordVersion, body);
}

UniqueKeys::Holder without_window(UniqueKeys::Holder holder) {
  holder.until = StoreTime::max();
  holder.outlasts_window = false;
  return holder;
}

}  // namespace

Result<void> UniqueKeys::open(const Snapshot& snapshot) {
  return each_row(snapshot, keys::space(keys::Space::kUnique),
                  [&](BytesView key, BytesView sealed) -> Result<void> {
                    auto in = body_of(sealed);
                    const auto name = in.text(limits::kTopicBytes + 1 + limits::kJobKeyBytes);
                    const Holder holder{
                        in.id<JobId>(),
                        keys::KeyReader(key, keys::Space::kUnique).u64(),
                        Level::kDisk,
                        StoreTime{in.i64()},
                        std::string(in.at_end() ? "" : in.text(limits::kQueueNameBytes)),
                        in.at_end() ? JobId{} : in.id<JobId>(),
                        !in.at_end() && in.boolean(),
                        !in.at_end() && in.boolean()};
                    if (in.ok() && journal_.is_whole(holder.number)) enter(name, holder);
                    return {};
                  });
}

Result<void> UniqueKeys::has_room(std::size_t bytes) const {
  if (bytes == 0 || bytes_ + bytes <= limits::kUniqueBytes) return {};
  return fail(Code::kFull,
              std::to_string(size_) +
                  " unique keys are in use at this node; the limit for their total size is " +
                  std::to_string(limits::kUniqueBytes >> 20) +
                  " MiB: try again when some have been released");
}

UniqueKeys::Holder UniqueKeys::Entry::holder() const {
  const auto rest = text().substr(name_size);
  wire::Reader predecessor(rest.substr(queue_size));
  return {id,
          number,
          level,
          until,
          std::string(rest.substr(0, queue_size)),
          predecessor.at_end() ? JobId{} : predecessor.id<JobId>(),
          is_asked_for,
          outlasts_window};
}

std::optional<UniqueKeys::Holder> UniqueKeys::find(const std::string& name, const Now& now) const {
  const Entry* key = by_name_.find(name);
  if (key == nullptr) return {};
  if (key->until > journal_.time(now)) return key->holder();
  return key->outlasts_window ? std::optional(without_window(key->holder())) : std::nullopt;
}

bool UniqueKeys::is_held_without_window(std::string_view name, std::uint64_t job) const {
  const Entry* key = by_name_.find(name);
  return key != nullptr && key->number == job && !key->has_window();
}

bool UniqueKeys::has_keys_below(std::uint64_t job) const {
  const Entry* first = by_expiry_.after(std::tuple(StoreTime::max(), 0U, std::string_view{}));
  return first != nullptr && first->number < job;
}

void UniqueKeys::each_with_window(
    std::string_view after,
    const std::function<bool(std::string_view, const Holder&)>& visit) const {
  windows_.find_after(after, [&](const Entry& key) { return !visit(key.name(), key.holder()); });
}

bool UniqueKeys::passes_on(const Holder& holder, BytesView params) {
  return holder.until == StoreTime::max() && is_enqueued_by(params, holder.id);
}

void UniqueKeys::enter(std::string_view name, const Holder& holder) {
  if (const Entry* before = by_name_.find(name)) erase(*before);
  Bytes text = Bytes(name) + holder.queue;
  if (!holder.predecessor.is_zero()) wire::Writer(text).id(holder.predecessor);
  auto key = Entry::make(text);
  key->level = holder.level;
  key->name_size = static_cast<std::uint16_t>(name.size());
  key->queue_size = static_cast<std::uint16_t>(holder.queue.size());
  key->id = holder.id;
  key->number = holder.number;
  key->until = holder.until;
  key->is_asked_for = holder.is_asked_for;
  key->outlasts_window = holder.outlasts_window;
  if (key->is_asked_for) ++asked_for_;
  ++size_;
  bytes_ += bytes_of(name);
  if (key->has_window()) {
    ++with_window_;
    windows_.insert(key.get());
  }
  by_name_.insert(*key);
  by_expiry_.insert(std::move(key));
}

void UniqueKeys::erase(const Entry& key) {
  if (key.level != Level::kMemory) journal_.erase(keys::unique(key.number));
  erase_from_memory(key);
}

void UniqueKeys::erase_from_memory(const Entry& key) {
  if (key.is_asked_for) --asked_for_;
  --size_;
  bytes_ -= bytes_of(key.name());
  if (key.has_window()) {
    --with_window_;
    windows_.erase(key);
  }
  by_name_.erase(key);
  by_expiry_.erase(key);
}

void UniqueKeys::hold(Turn& turn, const Job& job) {
  const JobExtras& extras = *job.extras;
  const auto until =
      extras.unique_for != Millis{} ? journal_.time(turn) + extras.unique_for : StoreTime::max();
  const auto name = name_of(job.topic, extras.unique);
  const auto before = find(name, turn);
  const JobId predecessor = before && passes_on(*before, job.params) ? before->id : JobId{};
  hold(turn, name,
       {job.id, job.number, job.level, until, extras.queue, predecessor,
        before && before->is_asked_for, until != StoreTime::max()});
}

void UniqueKeys::hold(Turn& turn, std::string_view name, const Holder& holder) {
  write_row(turn, name, holder);
  enter(name, holder);
}

void UniqueKeys::mark_as_asked_for(Turn& turn, std::string_view name) {
  const Entry* key = by_name_.find(name);
  if (key == nullptr || std::exchange(key->is_asked_for, true)) return;
  ++asked_for_;
  write_row(turn, name, key->holder());
}

bool UniqueKeys::release(const Job& job) {
  const Entry* key = by_name_.find(name_of(job.topic, job.extras->unique));
  if (key == nullptr) return false;
  // The key of a finished job travels without the job, and gets another number at each arrival.
  const bool travelled = is_terminal(job.state) && key->id == job.id && key->has_window();
  if (key->number != job.number && !travelled) return false;
  erase(*key);
  return true;
}

void UniqueKeys::keep_for_window(Turn& turn, const Job& job) {
  const Entry* key = by_name_.find(name_of(job.topic, job.extras->unique));
  if (key == nullptr || key->number != job.number) return;
  if (!key->has_window() || key->until <= journal_.time(turn)) return erase(*key);
  if (std::exchange(key->outlasts_window, false)) write_row(turn, key->name(), key->holder());
}

void UniqueKeys::forget(const std::string& name, const JobId& holder) {
  if (const Entry* key = by_name_.find(name); key != nullptr && key->id == holder) erase(*key);
}

void UniqueKeys::forget_old(const Now& now) {
  constexpr unsigned kAtOnce = 4096;
  for (unsigned i = 0; i < kAtOnce && with_window_ > 0; ++i) {
    const Entry& key = *by_expiry_.first();
    if (key.until > journal_.time(now)) break;
    if (!key.outlasts_window) {
      erase(key);
      continue;
    }
    // The row stays as it is, and gives the same result after a restart.
    const std::string name(key.name());
    const Holder holder = without_window(key.holder());
    erase_from_memory(key);
    enter(name, holder);
  }
}

}  // namespace headrace::job
