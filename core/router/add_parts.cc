#include "core/router/add_parts.h"

#include <algorithm>
#include <iterator>

#include "core/base/timers/calls.h"
#include "core/router/caller_identity.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/node.h"
#include "headrace/limits/shares.h"

namespace headrace {
namespace {

constexpr std::size_t kFieldBytes = 48;  // of a job on the wire, beside its texts, at most
constexpr std::size_t kCallBytes = 64;   // of a call on the wire, beside its jobs, at most
constexpr std::size_t kMessageBytes = wire::kMessageBytes - 1024 - kIdentityBytes;
constexpr std::size_t kPartBytes = 4 << 20;

// The size of a job's extras in memory is quick to compute, but is often several times too high.
enum class Estimate : std::uint8_t { kQuick, kClose };

std::size_t wire_bytes(const NewJob& job, Estimate estimate) {
  const auto bytes = kFieldBytes + job.topic.size() + job.params.size() + job.payload.size();
  if (!job.extras) return bytes;
  return bytes +
         (estimate == Estimate::kQuick ? job.extras->bytes() : call::to_bytes(*job.extras).size());
}

// Behind the last job that fits into one message with its blobs; the first always does.
std::size_t end_of_part(const std::vector<NewJob>& jobs, std::size_t first, std::size_t most,
                        std::size_t message_bytes = kMessageBytes,
                        Estimate estimate = Estimate::kQuick) {
  std::size_t all = 0, apart = 0, blobs = 0;
  for (auto i = first; i < jobs.size(); ++i) {
    all += wire_bytes(jobs[i], estimate);
    if (jobs[i].payload.size() > limits::kChunkBytes) {
      apart += jobs[i].payload.size();
      ++blobs;
    }
    if (i > first && (all > most || all - apart > message_bytes || blobs > limits::kBlobs))
      return i;
  }
  return jobs.size();
}

// Takes a copy, because encoding gives each job an ID.
std::size_t encoded_bytes(call::AddJobs add) {
  const call::Cut cut = [](BytesView) { return UINT64_MAX; };
  Bytes encoded;
  call::Put::whole(encoded, add, &cut);
  return encoded.size();
}

}  // namespace

bool needs_parts(const call::AddJobs& add, std::size_t wrapper_bytes) {
  constexpr std::size_t kMost = limits::kLinkBytes - limits::kFrameBytes;
  if (end_of_part(add.jobs, 0, kMost) == add.jobs.size()) return false;
  if (end_of_part(add.jobs, 0, kMost, limits::kFrameBytes, Estimate::kClose) < add.jobs.size())
    return true;
  // This close to the limit, the estimate cannot decide.
  return encoded_bytes(add) + kCallBytes + wrapper_bytes > wire::kMessageBytes;
}

call::AddPart part_of(const call::AddJobs& add, std::size_t first) {
  const NewJob* jobs = add.jobs.data();
  return {add.repeat,
          first,
          add.jobs.size(),
          {jobs + first, jobs + end_of_part(add.jobs, first, kPartBytes)}};
}

Bytes part_answer(std::size_t count) {
  Bytes body;
  wire::Writer(body).u64(count);
  return body;
}

Bytes whole_add_answer(const Added& added) {
  const bool is_plain = added.existing.empty() && added.repeats.empty() && added.left_set.is_zero();
  return part_answer(added.ids.size()) + (is_plain ? "" : call::to_bytes(added));
}

AddParts::AddParts()
    : shares_(limits::kPartsBytes, limits::kCredentialPartsBytes, "bytes of partly received jobs") {
}

Result<std::size_t> AddParts::take(MonoTime now, const Caller& caller, call::AddPart& part) {
  if (part.jobs.empty() || part.first + part.jobs.size() > part.total) {
    return fail(Code::kInvalid,
                "malformed request: a part of a list of jobs is empty or out of range");
  }
  const std::pair key(caller.source(), caller.call);
  if (part.first > 0 && !adds_.contains(key)) return 0;
  const auto [at, is_new] = adds_.try_emplace(key);
  Begun& add = at->second;
  if (is_new) add.holder = holder_of(caller.identity);
  add.source = caller.kind == Caller::Kind::kClient ? caller.client : Bytes(caller.node.raw());
  add.heard = now;
  if (part.first != add.jobs.size()) return std::min<std::size_t>(add.jobs.size(), part.total - 1);
  for (auto& job : part.jobs) {
    add.bytes += call::bytes_of(job);
    bytes_ += call::bytes_of(job);
    shares_.take(add.holder, call::bytes_of(job));
    add.jobs.push_back(std::move(job));
  }
  if (auto room = shares_.check(add.holder, 0, "add fewer jobs in one call"); !room) {
    erase(at);
    return fail(room.error());
  }
  if (bytes_ > limits::kPartsBytes) {
    erase(at);
    return fail(Code::kFull, "the owner's buffer for partly received jobs is full; the limit is " +
                                 std::to_string(limits::kPartsBytes >> 20) +
                                 " MiB: add fewer jobs in one call");
  }
  if (add.jobs.size() < part.total) return add.jobs.size();
  part.jobs = std::move(add.jobs);
  erase(at);
  return part.jobs.size();
}

AddParts::Adds::iterator AddParts::erase(Adds::iterator add) {
  bytes_ -= add->second.bytes;
  shares_.release(add->second.holder, add->second.bytes);
  return adds_.erase(add);
}

void AddParts::forget_silent(MonoTime now, const LargePayloads& payloads) {
  for (auto at = adds_.begin(); at != adds_.end();) {
    const MonoTime since = now - timers::kForwardedCallTimeout;
    const bool is_silent =
        at->second.heard <= since && !payloads.is_arriving(at->second.source, since);
    at = is_silent ? erase(at) : std::next(at);
  }
}

}  // namespace headrace
