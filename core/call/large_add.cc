#include "core/call/large_add.h"

#include "core/base/reason.h"
#include "core/wire/blob.h"
#include "headrace/limits/clients.h"
#include "headrace/limits/fields.h"

namespace headrace::call {

// Each encoded job has about 50 bytes that the limit for a batch does not count.
static_assert(limits::kClientBatchBytes + limits::kClientBatchSlack + 64 * limits::kAddMany <=
              wire::kMostBlobBytes);

Result<void> check_client_batch(const AddJobs& add) {
  std::size_t bytes = 0;
  for (const NewJob& job : add.jobs) {
    bytes += job.topic.size() + job.params.size() + job.payload.size();
    if (job.extras) bytes += to_bytes(*job.extras).size();
  }
  if (bytes <= limits::kClientBatchBytes + limits::kClientBatchSlack) return {};
  return fail(Code::kInvalid, Reason::kBatchTooLarge,
              "the " + std::to_string(add.jobs.size()) + " jobs have " +
                  std::to_string(((bytes - 1) >> 20) + 1) +
                  " MiB, and the limit for a client's batch is " +
                  std::to_string(limits::kClientBatchBytes >> 20) +
                  " MiB; no job was added; split the jobs over several calls");
}

void encode_large_add(Bytes& out, std::uint64_t number, AddJobs& add, const Cut& cut) {
  Bytes whole;
  Put::whole(whole, add, nullptr);
  wire::Writer(out).array(3).u64(wire::number(wire::Kind::kLargeAdd)).u64(number).u64(cut(whole));
}

std::optional<Any> decode_large_add(wire::Reader& in, const Join& join) {
  const auto blob = in.u64();
  const auto whole = in.ok() ? join(blob) : std::nullopt;
  if (!whole) return {};
  AddJobs add;
  // A caller that may not send pieces gets no bytes, and is refused like any of its adds.
  if (whole->empty() || from_bytes(*whole, add)) return Any(std::move(add));
  in.fail();
  return {};
}

}  // namespace headrace::call
