#include "core/call/job/info_codec.h"

#include "core/base/reason.h"
#include "core/call/fields.h"
#include "core/call/job/delivery_codec.h"
#include "core/call/job/job_options.h"
#include "core/value/value_codec.h"
#include "core/wire/codec.h"
#include "core/wire/job.h"
#include "headrace/limits/events.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/messages.h"

namespace headrace::call {

template <>
struct Row<JobProgress> {
  template <typename Fields>
  static void fields(Fields& f, JobProgress& of) {
    f.number(of.done).number(of.total).time(of.eta);
  }
};

template <>
struct Row<JobParts> {
  static void fields(auto& f, JobParts& of) {
    f.number(of.total).number(of.succeeded).number(of.unsuccessful);
  }
};

namespace {

constexpr std::size_t kFields = 20;

// The last two fields: the job's immutable contents, and its extended state.
template <typename Info>
struct InfoContents {
  Info& of;

  template <typename Fields>
  void fields(Fields& f) {
    f.id(of.added_by)
        .flag(of.by_client)
        .params(of.params)
        .bin(of.payload, limits::kJobPayloadBytes)
        .number(of.payload_bytes);
    f.text(of.key, limits::kJobKeyBytes)
        .text(of.unique, limits::kJobKeyBytes)
        .text(of.title, limits::kJobKeyBytes);
    f.texts(of.tags, limits::kJobTags, limits::kNameBytes).time(of.expires).id(of.retry_of);
    Bytes named;
    if constexpr (std::is_const_v<Info>) named = encode_options(job_options_sent_by_name(), of);
    f.later(named, Bytes{}).later(of.credential, Bytes{}).later(of.tenant, Bytes{});
    f.later_if(of.workflow.has_value(), [&] { f.id(of.workflow).id(of.parent).maybe(of.parts); });
    f.later_if(!of.headers.empty(),
               [&] { f.map(of.headers, limits::kHeaders, limits::kHeadersBytes); });
    f.later(of.id_from_tenant, false);
    f.later_if(of.deadline.has_value(), [&] { f.time(of.deadline); });
    f.later(of.is_error_handler, false);
    if constexpr (!std::is_const_v<Info>) {
      if (!named.empty()) decode_options(named, of);
    }
  }
};

template <typename Info>
struct InfoCourse {
  Info& of;

  template <typename Fields>
  void fields(Fields& f) {
    f.maybe(of.progress)
        .texts(of.log, limits::kLogLines, limits::kLogLineBytes)
        .number(of.log_dropped)
        .params(of.kept);
    f.flag(of.probation)
        .number(of.crashes)
        .flag(of.stopping)
        .id(of.retried_as)
        .text(of.why, limits::kErrorBytes)
        .later(of.worker, Bytes{});
    bool logged = !of.delivery_log.empty() || of.delivery_log_dropped > 0;
    f.later(logged, false);
    if (logged) f.other(of.delivery_log).number(of.delivery_log_dropped);
    f.later_if(of.kill_at.has_value(), [&] { f.time(of.kill_at); });
  }
};

void put(wire::Writer& out, const std::optional<WallTime>& time) {
  if (time) {
    out.time(*time);
  } else {
    out.nil();
  }
}

std::optional<WallTime> read_time(wire::Reader& in) {
  if (in.try_nil()) return {};
  return in.time();
}

// `result` is the encoded result, if the job has one.
void put(wire::Writer& out, const JobInfo& info, BytesView result) {
  out.array(kFields)
      .id(info.id)
      .text(info.topic)
      .text(info.queue)
      .u64(static_cast<std::uint64_t>(info.state));
  out.u64(static_cast<std::uint64_t>(info.level))
      .i64(info.priority)
      .u64(info.attempt)
      .u64(info.max_attempts);
  out.u64(info.deliveries).id(info.owner);
  if (info.consumer) {
    out.id(*info.consumer);
  } else {
    out.nil();
  }
  out.time(info.added);
  out.array(3);
  put(out, info.not_before);
  put(out, info.started);
  put(out, info.finished);
  if (info.result) {
    out.bin(result);
  } else {
    out.nil();
  }
  out.bin(info.error).array(info.errors.size());
  for (const auto& error : info.errors) out.bin(error);
  if (info.traceback.empty()) {
    out.nil();
  } else {
    out.bin(info.traceback);
  }
  out.u64(info.number);
  out.raw(to_bytes(InfoContents<const JobInfo>{info}))
      .raw(to_bytes(InfoCourse<const JobInfo>{info}));
}

JobInfo read(wire::Reader& in) {
  JobInfo info;
  if (in.array(kFields) != kFields) in.fail();
  info.id = in.id<JobId>();
  info.topic = in.text(limits::kTopicBytes);
  info.queue = in.text(limits::kNameBytes);
  info.state = static_cast<JobState>(in.u64(static_cast<std::uint64_t>(kLastJobState)));
  info.level = static_cast<Level>(in.u64(2));
  info.priority = static_cast<int>(in.u64(9));
  info.attempt = static_cast<unsigned>(in.u64(UINT32_MAX));
  info.max_attempts = static_cast<unsigned>(in.u64(UINT32_MAX));
  info.deliveries = static_cast<unsigned>(in.u64(UINT32_MAX));
  info.owner = in.id<NodeId>();
  if (!in.try_nil()) info.consumer = in.id<NodeId>();
  info.added = in.time();
  if (in.array(3) != 3) in.fail();
  info.not_before = read_time(in);
  info.started = read_time(in);
  info.finished = read_time(in);
  if (!in.try_nil()) {
    info.result =
        decode_value(in.bin(limits::kResultBytes), limits::kResultBytes).value_or(Value{});
  }
  info.error = in.bin(limits::kErrorBytes);
  const auto errors = in.array(limits::kErrorsKept);
  for (std::size_t i = 0; i < errors && in.ok(); ++i)
    info.errors.emplace_back(in.bin(limits::kErrorBytes));
  if (!in.try_nil()) info.traceback = in.bin(wire::kTracebackBytes);
  info.number = in.u64();
  InfoContents<JobInfo> contents{info};
  InfoCourse<JobInfo> course{info};
  Get::whole(in, contents);
  Get::whole(in, course);
  return info;
}

}  // namespace

Bytes encode_infos(const std::vector<JobInfo>& infos) {
  Bytes bytes;
  wire::Writer out(bytes);
  out.array(infos.size());
  for (const auto& info : infos) {
    put(out, info, info.result ? encode(*info.result).value_or(Bytes{}) : Bytes{});
  }
  return bytes;
}

Error result_too_large(const JobId& job, std::size_t result_bytes) {
  return {Code::kFull,
          "the result of job " + job.hex() + " is larger than " + std::to_string(result_bytes) +
              " bytes, the most that this call accepts",
          Reason::kResultTooLarge};
}

Result<Bytes> encode_info(const JobInfo& info, std::size_t result_bytes) {
  const auto result = info.result ? encode(*info.result, result_bytes) : Result<Bytes>(Bytes{});
  if (!result) return fail(result_too_large(info.id, result_bytes));
  Bytes bytes;
  wire::Writer out(bytes);
  out.array(1);
  put(out, info, *result);
  return bytes;
}

std::vector<JobInfo> read_infos(wire::Reader& in) {
  std::vector<JobInfo> infos;
  for (auto left = in.array(limits::kFindLimit); left > 0 && in.ok(); --left)
    infos.push_back(read(in));
  return infos;
}

}  // namespace headrace::call
