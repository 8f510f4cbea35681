#include "core/job_store/transfer_batch.h"

#include <unordered_set>

#include "core/call/event_row.h"
#include "core/call/fields.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/queues.h"
#include "headrace/topic.h"

namespace headrace::job {
namespace {

// A job that succeeds loses a payload that has rows of its own.
bool has_payload(const Standing& job) {
  return job.state != JobState::kSucceeded || !job.payload_apart();
}
bool has_result_rows(const Standing& job) {
  return job.state == JobState::kSucceeded && job.result_apart();
}

bool unpack_job(wire::Reader& in, Job& job, bool finished) {
  const auto part = [&] { return in.bin(limits::kDurableRowBytes); };
  job.number = in.u64();
  BytesView tail;
  if (!decode_standing(part(), job, tail) || !decode_contents(part(), job)) return false;
  if (const auto errors = part(); !errors.empty() && !decode_errors(errors, job)) return false;
  if (const auto notes = part(); !notes.empty() && !call::from_bytes(notes, job.notes.edit()))
    return false;
  if (const auto payload = part(); job.payload_apart()) job.payload = payload;
  if (job.state == JobState::kSucceeded) job.result = has_result_rows(job) ? part() : tail;
  if (job.state != JobState::kSucceeded) job.result_bytes = 0;
  const bool fits = is_terminal(job.state) == finished && !job.purged && !job.dispatch &&
                    !job.extended->removed && job.linked == static_cast<bool>(job.link);
  return in.ok() && fits && job.payload.size() == (has_payload(job) ? job.payload_bytes : 0) &&
         job.result.size() == job.result_bytes && job.stamp >= StoreTime{} &&
         job.stamp <= 2 * kLongestDuration;
}

// Returns false if the job is damaged.
Result<bool> read_rest(const JobReader& reader, Job& job) {
  const auto read = reader.errors(job).and_then([&] { return reader.notes(job); }).and_then([&] {
    if (has_result_rows(job)) return reader.result(job);
    return job.state == JobState::kSucceeded ? Result<void>{} : reader.payload(job);
  });
  if (!read && read.error().code != Code::kNotFound) return fail(read.error());
  return read.has_value();
}

void cut_to_size(TransferSelection& packing) {
  auto& jobs = packing.jobs;
  std::size_t count = 0, bytes = 0;
  for (; count < jobs.size() && jobs[count].job->number < packing.end; ++count) {
    bytes += jobs[count].bytes.size();
    if (count == 0 || (count < packing.most && bytes <= limits::kParcelBytes)) continue;
    packing.end = jobs[count].job->number;
    break;
  }
  jobs.resize(count);
}

// Gives nothing if the job has finished since it was listed, or is damaged.
Result<std::optional<PackedJob>> read_listed_job(JobReader& reader, std::uint64_t number,
                                                 TransferSelection& packing, StoreTime now) {
  const auto job = reader.standing(number).value_or(nullptr);
  if (auto read = reader.status(); !read) return fail(read.error());
  if (!job || is_terminal(job->state)) return std::nullopt;
  const auto topic = reader.topic(*job);
  if (!topic) return fail(topic.error());
  const auto whole = *topic && reader.contents(*job) ? read_rest(reader, *job) : false;
  if (!whole) return fail(whole.error());
  if (!*whole) packing.damaged.push_back(number);
  if (!*whole || job->topic.empty()) return std::nullopt;
  return pack_job(job, now);
}

Result<void> read_listed(JobReader& reader, TransferSelection& packing, StoreTime now) {
  auto unstored = std::exchange(packing.jobs, {});
  auto next_unstored = unstored.begin();
  std::size_t count = 0;
  for (std::size_t bytes = 0; count < packing.listed.size() && bytes < limits::kParcelBytes;
       ++count) {
    const auto number = packing.listed[count];
    auto one = next_unstored != unstored.end() && next_unstored->job->number == number
                   ? std::optional(std::move(*next_unstored++))
                   : read_listed_job(reader, number, packing, now);
    if (!one) return fail(one.error());
    if (!*one) continue;
    bytes += (*one)->bytes.size();
    if (bytes > limits::kParcelBytes && !packing.jobs.empty()) break;
    packing.jobs.push_back(std::move(**one));
  }
  packing.listed.resize(count);
  return {};
}

}  // namespace

PackedJob pack_job(JobPtr job, StoreTime now) {
  Bytes bytes, part;
  bytes.reserve(128 + job->params.size() + job->payload.size());
  part.reserve(128 + job->params.size() + kPayloadInRow);
  wire::Writer out(bytes);
  const auto put_part = [&] {
    out.bin(part);
    part.clear();
  };
  out.u64(job->number);
  Standing standing = *job;
  if (standing.stamp != StoreTime{} && standing.stamp <= now) standing.due.reset();
  const StoreTime span = is_terminal(job->state) ? now - standing.stamp : standing.stamp - now;
  standing.stamp = std::clamp<StoreTime>(span, {}, 2 * kLongestDuration);
  encode_standing(part, standing, job->result_apart() ? BytesView{} : job->result);
  put_part();
  const auto level = std::exchange(job->level, std::min(job->level, Level::kOs));
  encode_contents(part, *job);
  job->level = level;
  put_part();
  if (job->has_errors()) encode_errors(part, *job);
  put_part();
  out.bin(job->notes ? call::to_bytes(*job->notes) : Bytes{});
  out.bin(job->payload_apart() ? BytesView(job->payload) : BytesView{});
  if (has_result_rows(*job)) out.bin(std::exchange(job->result, {}));
  job->drop_bulk();
  return {std::move(job), std::move(bytes)};
}

Bytes transfer_row(TransferLabel label, const std::vector<PackedJob>& jobs) {
  Bytes row(EventRow::kFixedBytes, '\0');  // Here a stream expects an event's ID and flags.
  call::Put::whole(row, label);
  for (const auto& one : jobs) row += one.bytes;
  return row;
}

std::optional<TransferBatch> read_transfer(BytesView row) {
  wire::Reader in(row.substr(std::min(row.size(), EventRow::kFixedBytes)));
  TransferBatch transfer;
  call::Get::whole(in, transfer.label);
  if (in.ok() && transfer.label.purpose == TransferLabel::Purpose::kEvents) {
    transfer.events = in.rest();
    return transfer;
  }
  const bool finished = transfer.label.purpose == TransferLabel::Purpose::kFinished;
  transfer.jobs.reserve(std::min(row.size() / 50, limits::kParcelJobs));
  for (std::string checked; in.ok() && !in.at_end();) {
    if (transfer.jobs.size() == limits::kParcelJobs ||
        !unpack_job(in, transfer.jobs.emplace_back(), finished))
      return {};
    const auto& topic = transfer.jobs.back().topic;
    if (!topic.empty() && topic == checked) continue;
    if (!Topic::check(topic)) return {};
    checked = topic;
  }
  return in.ok() ? std::optional(std::move(transfer)) : std::nullopt;
}

Result<void> TransferSelection::read(const Snapshot& store,
                                     const std::vector<std::uint64_t>& segments,
                                     const ViewContext& view) {
  JobReader reader(store);
  if (!listed.empty()) return read_listed(reader, *this, view.time);
  std::unordered_set<LaneNumber> of_others;
  const auto unstored = jobs.size();
  std::size_t bytes = 0;
  const auto take = [&](const Standing& standing, BytesView tail) -> Result<void> {
    const auto topic = reader.topic(standing);
    if (!topic) return fail(topic.error());
    const auto job = std::make_shared<Job>();
    static_cast<Standing&>(*job) = standing;
    job->result = tail;
    Result<bool> whole = *topic && reader.contents(*job);
    if (*whole && (job->topic.empty() || (!finished && queue_of(*job, view) != queue))) {
      if (!finished) of_others.insert(job->lane);  // A finished job's lane may have other jobs now.
      return {};
    }
    if (*whole) whole = read_rest(reader, *job);
    if (!whole) return fail(whole.error());
    if (*whole) {
      bytes += jobs.emplace_back(pack_job(job, view.time)).bytes.size();
    } else {
      damaged.push_back(job->number);
    }
    if (bytes >= limits::kParcelBytes || jobs.size() - unstored >= most) end = job->number + 1;
    return {};
  };
  for (const auto segment : segments) {
    if (job_at(segment, 0) >= end) break;
    Result<void> good;
    reader.segment(segment).each([&](const Standing& job, BytesView tail) {
      if (good && takes(job) && !of_others.contains(job.lane)) good = take(job, tail);
    });
    if (good) good = reader.status();
    if (!good) return good;
  }
  std::ranges::inplace_merge(jobs, jobs.begin() + static_cast<std::ptrdiff_t>(unstored), {},
                             [](const PackedJob& one) { return one.job->number; });
  cut_to_size(*this);
  return {};
}

}  // namespace headrace::job
