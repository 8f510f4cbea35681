#include "core/job_store/record.h"

#include <algorithm>

#include "core/call/fields.h"
#include "core/call/job/delivery_codec.h"
#include "core/value/value_codec.h"
#include "core/wire/codec.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/messages.h"

namespace headrace::job {
namespace {

constexpr BytesView kNoExtras = "\xa0";
constexpr std::size_t kSmallJobBytes = 256;  // Covers the standing, the ID and short parameters.

// Flags for the optional parts of a standing. A job that only waits needs just three numbers.
enum Has : unsigned {
  kForeignId = 1,
  kDue = 2,
  kDispatch = 4,
  kPast = 8,
  kConsumer = 16,
  kEnd = 32,
  kErrors = 64,
  kIdOnly = 128,
  kExtended = 256,
  kWait = 512,
  kLinked = 1024,
  kFingerprint = 2048,
  kOtherBytes = 4096,
};

// Such a standing needs no more of its ExtendedState, and a busy store has very many of them.
bool has_only_fingerprint(const Standing& job) {
  return job.purged && job.extended && !job.extended->moved && !job.extended->id_from_tenant &&
         job.extended->travel.went_to.is_zero();
}

unsigned parts_of(const Standing& job) {
  const auto bit = [](bool set, Has has) { return set ? has : 0U; };
  const bool past = job.attempts != 0 || job.deliveries != 0 || job.answered != wire::Token{} ||
                    job.stamp != StoreTime{};
  return bit(job.foreign_id, kForeignId) | bit(job.due.has_value(), kDue) |
         bit(job.dispatch.has_value(), kDispatch) | bit(past, kPast) |
         bit(job.consumer.has_value(), kConsumer) | bit(is_terminal(job.state), kEnd) |
         bit(job.erred, kErrors) | bit(job.purged, kIdOnly) |
         bit(static_cast<bool>(job.extended),
             has_only_fingerprint(job) ? kFingerprint : kExtended) |
         bit(static_cast<bool>(job.wait), kWait) | bit(job.linked, kLinked) |
         bit(job.other_bytes != 0, kOtherBytes);
}

}  // namespace

void Job::use_late_keys() {
  const JobExtras& late = *extended->late_keys;
  JobExtras& own = extras.edit();
  if (!late.queue.empty()) own.queue = late.queue;
  if (!late.key.empty()) {
    own.key = late.key;
    own.key_until = late.key_until;
  }
  if (late.unique.empty()) return;
  own.unique = late.unique;
  own.unique_until = late.unique_until;
  own.unique_for = late.unique_for;
  own.unique_after = late.unique_after;
}

std::size_t Job::memory() const {
  auto bytes = sizeof(Job) + 64 + topic.size() + params.size() + payload.size() + result.size() +
               error.size() + traceback.size();
  for (const auto& text : errors) bytes += sizeof(std::string) + text.size();
  if (adder.names) bytes += sizeof(AdderNames);
  if (in_workflow()) bytes += sizeof(WorkflowLink) + sizeof(PartsWait);
  if (delivery_log) bytes += delivery_log->bytes();
  return bytes + (extras ? extras->bytes() : 0) + (notes ? notes->bytes() : 0);
}

std::uint32_t Standing::stored_bytes() const {
  const bool has_payload = state != JobState::kSucceeded || !payload_apart();
  return static_cast<std::uint32_t>(kSmallJobBytes + other_bytes + result_bytes +
                                    (has_payload ? payload_bytes : 0));
}

void Job::measure() {
  const auto bytes = memory() - sizeof(Job) - payload.size() - result.size() +
                     (params_dropped ? dropped_params_bytes : 0);
  other_bytes = bytes > kSmallJobBytes ? static_cast<std::uint32_t>(bytes) : 0;
}

void Job::drop_bulk() {
  if (!stored()) return;
  Bytes().swap(payload);
  drop_large_params();
}

void Job::drop_large_params() {
  if (params.size() > limits::kToldParams) {
    dropped_hook_mark = has_failure_hook_mark();
    dropped_params_bytes = static_cast<std::uint32_t>(params.size());
    params_dropped = true;
  }
  if (params_dropped) Bytes().swap(params);
}

bool Job::has_failure_hook_mark() const {
  if (params_dropped) return dropped_hook_mark;
  // The search spares nearly all jobs the decoding.
  return params.find(kFailureHookMark) != Bytes::npos &&
         decode_params(params).value_or(ParamSet{}).contains(kFailureHookMark);
}

void encode_standing(Bytes& bytes, const Standing& job, BytesView tail) {
  wire::Writer out(bytes);
  const auto has = parts_of(job);
  out.u64(has);
  // A job of a workflow has one more value here: its wait, or nil.
  if (job.wait) {
    call::Put::whole(bytes, const_cast<PartsWait&>(*job.wait));
  } else if (job.linked) {
    out.nil();
  }
  out.u64(job.lane).u64(job.row);
  if (job.due) out.time(*job.due);
  if (const auto& to = job.dispatch) {
    out.array(7).u64(to->token.life).u64(to->token.number).id(to->consumer);
    out.u64(to->consumer_incarnation)
        .u64(to->consumer_number)
        .u64(to->deliveries)
        .time(to->started);
  }
  if ((has & kPast) != 0) {
    out.u64(job.attempts).u64(job.deliveries).u64(job.answered.life).u64(job.answered.number);
    out.i64(job.stamp.count());
  }
  if (job.consumer) out.id(*job.consumer).time(job.started.value_or(WallTime{}));
  if ((has & kEnd) != 0) {
    out.u64(static_cast<std::uint64_t>(job.state)).time(job.finished.value_or(WallTime{}));
    out.u64(job.payload_bytes).u64(job.result_bytes).bin(tail);
  }
  if ((has & kFingerprint) != 0) out.u64(job.extended->travel.fingerprint);
  // Put only reads the fields, and a copy would cost more than the encoding.
  if ((has & kExtended) != 0) call::Put::whole(bytes, const_cast<ExtendedState&>(*job.extended));
  if (job.other_bytes != 0) out.u64(job.other_bytes);
}

Dispatch decode_dispatch(wire::Reader& in) {
  if (in.array(7) != 7) in.fail();
  return {{in.u64(), in.u64()}, in.id<NodeId>(), in.u64(), in.u32(), in.u32(), in.time()};
}

bool decode_standing(BytesView body, Standing& job, BytesView& tail) {
  wire::Reader in(body);
  const auto has = in.u64();
  job.foreign_id = (has & kForeignId) != 0;
  job.erred = (has & kErrors) != 0;
  job.purged = (has & kIdOnly) != 0;
  job.linked = (has & kLinked) != 0;
  if ((has & kWait) != 0) {
    call::Get::whole(in, job.wait.edit());
    if (job.wait->parts == 0 || job.wait->key.is_zero()) in.fail();
  } else if (job.linked && !in.try_nil()) {
    in.fail();
  }
  job.lane = in.u32();
  job.row = static_cast<std::uint8_t>(in.u64(UINT8_MAX));
  if ((has & kDue) != 0) job.due = in.time();
  if ((has & kDispatch) != 0) job.dispatch = decode_dispatch(in);
  if ((has & kPast) != 0) {
    job.attempts = in.u32();
    job.deliveries = in.u32();
    job.answered = {in.u64(), in.u64()};
    job.stamp = StoreTime{in.i64()};
  }
  if ((has & kConsumer) != 0) {
    job.consumer = in.id<NodeId>();
    job.started = in.time();
  }
  tail = {};
  if ((has & kEnd) != 0) {
    job.state = static_cast<JobState>(in.u64(static_cast<std::uint64_t>(kLastJobState)));
    job.finished = in.time();
    job.payload_bytes = in.u64(limits::kJobPayloadBytes);
    job.result_bytes = in.u64(limits::kResultBytes);
    tail = in.bin(kResultInStanding);
    if (!is_terminal(job.state) || job.waits()) in.fail();
  }
  if ((has & kFingerprint) != 0) job.extended.edit().travel.fingerprint = in.u32();
  if ((has & kExtended) != 0) call::Get::whole(in, job.extended.edit());
  if ((has & kOtherBytes) != 0) job.other_bytes = in.u32();
  return in.ok() && (!job.purged || tail.size() == sizeof(JobId));
}

void encode_contents(Bytes& bytes, const Job& job) {
  wire::Writer out(bytes);
  out.id(job.id).text(job.topic);
  if (job.extras) {
    call::Put::whole(bytes, const_cast<JobExtras&>(*job.extras));
  } else {
    out.raw(kNoExtras);
  }
  out.u64(job.priority).u64(static_cast<std::uint64_t>(job.level)).u64(job.max_attempts);
  out.time(job.added).bin(job.params).u64(job.payload_bytes);
  out.bin(job.payload_apart() ? BytesView{} : job.payload);
  const bool named = job.adder.names || job.link;
  const bool other = !job.adder.node.is_zero() || named;
  if (other || job.adder.client) out.boolean(job.adder.client);
  if (other) out.id(job.adder.node);
  if (named) out.text(job.adder.names->credential).text(job.adder.names->tenant);
  if (job.link) call::Put::whole(bytes, const_cast<WorkflowLink&>(*job.link));
}

bool decode_contents(BytesView body, Job& job) {
  wire::Reader in(body);
  job.id = in.id<JobId>();
  job.topic = in.text(limits::kTopicBytes);
  if (in.rest().starts_with(kNoExtras)) {
    in.text(0);
  } else {
    call::Get::whole(in, job.extras.edit());
  }
  if (job.extended->late_keys) job.use_late_keys();
  job.priority = job.extended->priority.value_or(static_cast<std::uint8_t>(in.u64(9)));
  job.level = static_cast<Level>(in.u64(static_cast<std::uint64_t>(Level::kOs)));
  job.max_attempts = in.u32();
  job.added = in.time();
  job.params = in.bin(limits::kParamsBytes);
  job.payload_bytes = in.u64(limits::kJobPayloadBytes);
  job.payload = in.bin(kPayloadInRow);
  if (!in.at_end()) job.adder.client = in.boolean();
  if (!in.at_end()) job.adder.node = in.id<NodeId>();
  if (!in.at_end()) {
    const auto credential = in.text(limits::kNameBytes);
    job.adder = job.adder.with(credential, in.text(limits::kNameBytes));
  }
  if (!in.at_end()) call::Get::whole(in, job.link.edit());
  return in.ok();
}

std::optional<std::string_view> topic_in_contents(BytesView body) {
  wire::Reader in(body);
  in.id<JobId>();
  const auto topic = in.text(limits::kTopicBytes);
  return in.ok() ? std::optional(topic) : std::nullopt;
}

void encode_errors(Bytes& bytes, const Job& job) {
  wire::Writer out(bytes);
  out.bin(job.error).bin(job.traceback).array(job.errors.size());
  for (const auto& error : job.errors) out.bin(error);
  if (!job.delivery_log) return;
  wire::put(out, job.delivery_log->entries);
  out.u64(job.delivery_log->dropped);
}

bool decode_errors(BytesView body, Job& job) {
  wire::Reader in(body);
  job.error = in.bin(limits::kErrorBytes);
  job.traceback = in.bin(wire::kTracebackBytes);
  for (auto left = in.array(limits::kErrorsKept); left > 0 && in.ok(); --left) {
    job.errors.emplace_back(in.bin(limits::kErrorBytes));
  }
  if (!in.ok() || in.at_end()) return in.ok();
  DeliveryLog log;
  wire::read(in, log.entries);
  log.dropped = in.u64();
  if (log.entries.size() > limits::kLoggedDeliveries) in.fail();
  if (in.ok()) job.delivery_log.edit() = std::move(log);
  return in.ok();
}

}  // namespace headrace::job
