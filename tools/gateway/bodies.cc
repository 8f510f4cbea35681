#include "tools/gateway/bodies.h"

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/call/event_row.h"
#include "core/call/job/job_options.h"
#include "core/call/job/new_job.h"
#include "core/call/workflow/item.h"
#include "headrace/limits/gateway.h"
#include "headrace/limits/jobs.h"
#include "nodes/daemon/trace_context.h"
#include "nodes/database/typed_json.h"
#include "nodes/database/workflow_lines.h"
#include "nodes/json/json_parse.h"
#include "nodes/typed/large_arguments.h"
#include "tools/cli/jobs/job_of_line.h"
#include "tools/gateway/body_limits.h"
#include "tools/gateway/fields.h"

namespace headrace::gateway {
namespace {

using Subject = BodyLimits::Subject;

Result<Value> parse_part(std::string_view text, BodyLimits& body_limits) {
  constexpr std::size_t kLevelsAroundValues = 8;
  if (text.empty()) return fail(Code::kInvalid, "the request has no body; send JSON");
  if (const auto fits = body_limits.check(text); !fits) return fail(fits.error());
  auto value = parse_json(text, limits::kValueDepth + kLevelsAroundValues,
                          LongIntegers::kDoublesIfPrintedAlike);
  if (value) return value;
  if (!is_utf8(text)) return fail(Code::kInvalid, "the body is not UTF-8; send JSON in UTF-8");
  return fail(Code::kInvalid, "invalid JSON: " + printable(value.error().message, 300));
}

Result<Value> parse_body(std::string_view body, Subject subject = Subject::kJobs) {
  BodyLimits body_limits(body, subject);
  return parse_part(body, body_limits);
}

template <typename Read>
auto read_object_body(std::string_view body, const Read& read, Subject subject = Subject::kJobs) {
  return parse_body(body, subject).and_then([&](const Value& object) {
    Fields fields(object);
    return fields.finish(read(fields));
  });
}

Result<JobSpec> job_of_fields(Fields fields) {
  JobSpec job{.params = fields.typed_map("params"), .payload = fields.payload()};
  runtime::move_large_arguments(job);
  return fields.rest().and_then(
      [&](const ParamSet& options) { return cli::job_of_object(options, std::move(job)); });
}

Result<JobSpec> to_job(const Value& object) { return job_of_fields(Fields(object)); }

// The keys of every event and request.
DurableEvent read_message(Fields& fields) {
  const auto to_headers = [](const Value& value) {
    JobSpec job;
    return set_option(job, "headers", value).map([&] { return std::move(job.headers); });
  };
  return {fields.required_text("topic"), fields.typed_map("params"), fields.payload(),
          fields.read("headers", to_headers).value_or(Headers())};
}

EventBody read_event(Fields& fields, bool durable_by_default) {
  EventBody body{read_message(fields), fields.flag("durable").value_or(durable_by_default)};
  body.event.retain = fields.flag("retain").value_or(false);
  if (const auto require = fields.number("require", 0, UINT16_MAX))
    body.event.require = static_cast<unsigned>(*require);
  body.event.id = fields.read("id", [](const Value& value) {
    return Fields::to_text(value).and_then(parse_job_id).map([](const JobId& id) {
      return EventId{id.bytes};
    });
  });
  if (!body.is_durable && (body.event.id || body.event.require > 0U))
    fields.refuse("durable", {Code::kInvalid, "only a durable event can have 'id' or 'require'"});
  return body;
}

Result<DurableEvent> to_durable_event(const Value& object) {
  Fields fields(object);
  EventBody body = read_event(fields, true);
  if (!body.is_durable) fields.refuse("durable", {Code::kInvalid, "these events are all durable"});
  return fields.finish(std::move(body.event));
}

database::WorkflowLines workflow_reader() {
  return database::WorkflowLines([](const ParamSet& job) { return job_of_fields(Fields(job)); });
}

Result<Workflow> to_workflow(const Value& list) {
  const auto* jobs = list.get_if<Value::Array>();
  const auto not_jobs = fail(Code::kInvalid, "give a list of JSON objects, one for each job");
  if (jobs == nullptr) return not_jobs;
  auto lines = workflow_reader();
  for (std::uint64_t position = 0; const Value& job : *jobs) {
    const auto* object = job.get_if<ParamSet>();
    if (object == nullptr) return not_jobs;
    if (const auto good = lines.add(++position, *object); !good) return fail(good.error());
  }
  return std::move(lines).finish();
}

Result<Workflow> workflow_of_lines(std::string_view body) {
  constexpr std::size_t kChunk = 64 << 10;
  cli::JsonRecords records;
  auto lines = workflow_reader();
  BodyLimits body_limits(body, Subject::kJobs);
  for (bool is_last = false; !is_last; body.remove_prefix(std::min(kChunk, body.size()))) {
    is_last = body.empty();
    is_last ? records.finish() : records.feed(body.substr(0, kChunk));
    while (const auto record = records.next()) {
      auto job = record->fault.empty() ? parse_part(record->text, body_limits)
                                       : fail(Code::kInvalid, record->fault);
      if (!job) return fail("line " + std::to_string(record->line) + ": ", job.error());
      const auto good = lines.add(record->line, std::move(*job->get_if<ParamSet>()));
      if (!good) return fail(good.error());
    }
  }
  return std::move(lines).finish();
}

// A run cannot take back what it has added, so a report's additions are checked in advance.
void read_success(Fields& fields, Report& report) {
  constexpr const char* kHasId = "leave out 'id', because a success is stored only once";
  report.additions.jobs = fields.list("jobs", [](const Value& object) -> Result<JobSpec> {
    auto job = to_job(object);
    if (!job) return job;
    if (job->id) return fail(Code::kInvalid, kHasId);
    return to_new_job(JobSpec(*job)).map([&](const NewJob&) { return std::move(*job); });
  });
  report.additions.events = fields.list("events", [](const Value& object) -> Result<DurableEvent> {
    auto event = to_durable_event(object);
    if (!event) return event;
    if (event->id) return fail(Code::kInvalid, kHasId);
    Bytes item;
    return append_item(item, *event, {}).map([&] { return std::move(*event); });
  });
  auto workflow = fields.read("workflow", [](const Value& list) {
    return to_workflow(list).and_then([](Workflow tree) {
      Bytes item;
      return append_workflow(item, tree, WorkflowOrigin::kReturned).map([&](std::size_t) {
        return std::make_unique<Workflow>(std::move(tree));
      });
    });
  });
  const auto to_success = [&](const Value& json) -> Result<JobOutcome> {
    if (workflow) return fail(Code::kInvalid, "give either this key or 'workflow'");
    auto success = database::from_ordinary_json(json).map(JobOutcome::ok);
    if (success && success->end().kind == JobEnd::Kind::kOk) return success;
    return fail(Code::kInvalid, success ? success->end().error : success.error().message);
  };
  report.outcome = fields.read("result", to_success).value_or(JobOutcome::ok());
  if (workflow) report.workflow = std::move(*workflow);
}

void read_outcome(const std::string& word, Fields& fields, Report& report) {
  if (word == "succeeded") return read_success(fields, report);
  const auto retry_after = [&] { return fields.duration("retry_after", kLongestDuration); };
  if (word == "handed_back") {
    const auto after = retry_after();
    report.outcome = after ? JobOutcome::hand_back(*after) : JobOutcome::hand_back();
    return;
  }
  auto error = fields.read("error", Fields::to_text).value_or("the worker gave no reason");
  auto traceback = fields.text("traceback");
  if (word == "failed") {
    report.outcome = JobOutcome::fail(std::move(error), retry_after(), std::move(traceback));
  } else if (word == "given_up") {
    report.outcome = JobOutcome::give_up(std::move(error), std::move(traceback));
  } else if (word == "cancelled") {
    report.outcome = JobOutcome::cancel(std::move(error), std::move(traceback));
  } else {
    fields.refuse("outcome",
                  {Code::kInvalid, "give succeeded, failed, given_up, cancelled or handed_back"});
  }
}

Result<JobProgress> to_progress(const Value& object) {
  Fields fields(object);
  const auto done = fields.number("done", 0, UINT64_MAX);
  if (!done) fields.refuse("done", {Code::kInvalid, "give the number of finished steps"});
  return fields.finish(
      JobProgress{done.value_or(0), fields.number("total", 0, UINT64_MAX).value_or(0)});
}

Result<Report> to_report(const Value& object) {
  Fields fields(object);
  Report report{fields.required_text("delivery"), fields.read("progress", to_progress),
                fields.texts("log"), fields.typed_map("keep")};
  if (const auto word = fields.read("outcome", Fields::to_text))
    read_outcome(plain_name(*word), fields, report);
  return fields.finish(std::move(report));
}

// The label appears in logs and tables.
Result<std::string> to_label(const Value& value) {
  auto label = Fields::to_text(value);
  if (!label || (label->size() <= limits::kGatewayLabelBytes && printable(*label) == *label))
    return label;
  return fail(Code::kInvalid, "give at most " + std::to_string(limits::kGatewayLabelBytes) +
                                  " bytes, without control characters");
}

}  // namespace

Result<JobSpec> read_job_body(std::string_view body) { return parse_body(body).and_then(to_job); }

Result<Additions> read_transaction_body(std::string_view body) {
  return read_object_body(body, [](Fields& fields) {
    return Additions{fields.list("jobs", to_job), fields.list("events", to_durable_event)};
  });
}

Result<Workflow> read_workflow_body(std::string_view body) {
  const auto first = body.find_first_of("[{");
  const bool has_lines = first != std::string_view::npos && body[first] == '{';
  if (has_lines) return workflow_of_lines(body);
  return parse_body(body).and_then(to_workflow);
}

Result<EventBody> read_event_body(std::string_view body) {
  return read_object_body(
      body, [](Fields& fields) { return read_event(fields, false); }, Subject::kEvent);
}

Result<RequestBody> read_request_body(std::string_view body) {
  return read_object_body(
      body,
      [](Fields& fields) {
        return RequestBody{read_message(fields),
                           fields.duration("timeout", limits::kGatewayWait).value_or(Millis{5000})};
      },
      Subject::kEvent);
}

Result<WorkBody> read_work_body(std::string_view body) {
  auto work = read_object_body(body, [](Fields& fields) {
    return WorkBody{
        fields.texts("topics"),
        static_cast<unsigned>(fields.number("parallel", 1, limits::kParallel).value_or(1)),
        fields.read("label", to_label).value_or(""),
        fields.flag("heartbeats").value_or(false),
        fields.flag("soft_time_limit").value_or(false),
        fields.texts("take_over")};
  });
  if (!work || !work->topics.empty()) return work;
  return fail(Code::kInvalid, "key 'topics': give a list with at least one topic or pattern");
}

Result<ReportsBody> read_reports_body(std::string_view body) {
  return read_object_body(body, [](Fields& fields) {
    ReportsBody all{fields.list("reports", to_report), fields.text("stream")};
    const auto takes_jobs = fields.flag("take_jobs");
    all.takes_jobs = takes_jobs.value_or(true);
    if (takes_jobs && all.stream.empty())
      fields.refuse("take_jobs", {Code::kInvalid, "also give 'stream', from the line 'hello'"});
    return all;
  });
}

void continue_trace(const Headers& from, Additions& additions) {
  for (JobSpec& job : additions.jobs) daemon::continue_trace(from, job.headers);
  for (DurableEvent& event : additions.events) daemon::continue_trace(from, event.headers);
}

void continue_trace(const Headers& from, Workflow& workflow) {
  daemon::continue_trace(from, workflow.job.headers);
  if (workflow.on_error) daemon::continue_trace(from, workflow.on_error->headers);
  for (Workflow& part : workflow.parts) continue_trace(from, part);
}

}  // namespace headrace::gateway
