// `headrace schedule set`: makes a schedule, or replaces the one of that name.
#include <iostream>

#include "core/base/utf8.h"
#include "headrace/limits/messages.h"
#include "nodes/daemon/schedule_keys.h"
#include "tools/cli/inputs.h"
#include "tools/cli/job_options.h"
#include "tools/cli/reach.h"
#include "tools/cli/schedule_command.h"

namespace headrace::cli {
namespace {

constexpr const char* kSetHelp =
    "Makes a schedule for the whole cluster, or replaces the one of that name.\n"
    "  headrace schedule set nightly '0 3 * * *' --tz Europe/Berlin --job report.make kind=full\n"
    "Quote each WHEN. It is in UTC unless --tz is given: 'every 5m', 'hourly :15', 'daily 03:00',\n"
    "'weekly mon 03:00', 'monthly 15 03:00', 'yearly 03-01 03:00', '@daily', "
    "'at 2027-01-01 09:00', or\n"
    "cron: '[second] minute hour day month weekday'. With both a day and a weekday, it fires on "
    "either.";

void declare_schedule(Options& options) {
  options.positional("name");
  options.rest("word");
  auto add = options.add();
  add("job", text_value("TOPIC"), "each time makes a job");
  add("event", text_value("TOPIC"), "or a durable event");
  add("param,p", texts_value("KEY=TEXT"),
      "a parameter, also without -p; KEY:=JSON for other types");
  add("payload", text_value("FILE"), "the payload; - is standard input");
  add("tz", text_value("ZONE"), "as Europe/Berlin; local: this machine's");
  add("catch-up", text_value("RULE"), "of times that were missed: none, one (default), all");
  add("overlap", text_value("RULE"), "with the job before: skip (default), queue, allow, cancel");
  add("jitter", text_value("DURATION"), "each time fires up to so much later");
  add("first", text_value("TIME"), "none before, as 2027-01-01 09:00; intervals count from it");
  add("last", text_value("TIME"), "none behind; a date counts to its end");
  add("suspended", "until `schedule resume`");
  add("no-failover", "no other node fires while its home is away");
  declare_job_flags(options, JobFlags::kOfSchedule);
  add("header,H", texts_value("KEY=TEXT"),
      "of the event, as for `pub --durable`; so are the next two");
  add("retain", "keep it for who subscribes with --latest");
  add("require", number_value(0), "refuse it if there are fewer durable registrations");
  options.reaches_node();
}

Result<void> refuse_given(const Options& options, const std::vector<std::string>& names,
                          const char* needed) {
  for (const auto& name : names) {
    if (options.given(name)) return fail(Code::kInvalid, "option --" + name + " needs " + needed);
  }
  return {};
}

Result<DurableEvent> scheduled_event(const Options& options, const Arguments& parameters) {
  auto params = parse_params(parameters);
  if (!params) return fail(params.error());
  auto headers = parse_headers(options.all("header"));
  if (!headers) return fail(headers.error());
  const auto require = options.number("require", 0, UINT32_MAX);
  if (!require) return fail(require.error());
  return DurableEvent{.topic = options.text("event"),
                      .params = std::move(*params),
                      .headers = std::move(*headers),
                      .require = static_cast<unsigned>(*require),
                      .retain = options.has("retain")};
}

// The job or the event, without its payload.
Result<void> read_made(const Options& options, const Arguments& parameters, ScheduleSpec& spec) {
  if (options.has("job") == options.has("event")) {
    return fail(Code::kInvalid, "give either --job TOPIC or --event TOPIC");
  }
  if (options.has("job")) {
    return refuse_given(options, {"header", "retain", "require"}, "--event")
        .and_then([&] { return read_job(options, options.text("job"), parameters); })
        .map([&](JobSpec job) { spec.job = std::move(job); });
  }
  auto of_jobs = job_flags(JobFlags::kOfSchedule);
  of_jobs.emplace_back("overlap");
  return refuse_given(options, of_jobs, "--job")
      .and_then([&] { return scheduled_event(options, parameters); })
      .map([&](DurableEvent event) { spec.event = std::move(event); });
}

Result<ScheduleSpec> schedule_of(const Options& options) {
  ScheduleSpec spec;
  auto parameters = options.all("param");
  for (const auto& word : options.all("word")) {
    (word.find('=') == std::string::npos ? spec.when : parameters).push_back(word);
  }
  if (spec.when.empty()) return fail(Code::kInvalid, "WHEN is missing");
  const auto& first = spec.when.front();
  if (spec.when.size() > 1 && (first.size() < 3 || first == "every" || first.starts_with("*/")) &&
      first.find(' ') == std::string::npos)
    return fail(Code::kInvalid,
                "put a WHEN of several words in quotes, for example '0 3 * * *', 'every 5m'");
  if (const auto read = read_made(options, parameters, spec); !read) return fail(read.error());
  for (const std::string name : {"tz", "catch-up", "overlap", "jitter", "first", "last"}) {
    if (!options.has(name)) continue;
    const auto set = daemon::set_schedule_key(spec, name, options.text(name));
    if (!set) return fail(Code::kInvalid, "option --" + name + ": " + set.error().message);
  }
  if (options.has("suspended")) spec.suspended = true;
  spec.failover = !options.has("no-failover");
  return check_schedule(options.text("name"), spec).map([&] { return std::move(spec); });
}

}  // namespace

int run_schedule_set(const char* command, const Arguments& arguments) {
  Options options(command, "NAME WHEN... --job TOPIC | --event TOPIC [KEY=TEXT...] [OPTION...]",
                  kSetHelp);
  declare_schedule(options);
  if (const auto code = options.parse(arguments)) return *code;
  auto spec = schedule_of(options);
  if (!spec) return options.wrong(spec.error().message);
  if (options.has("payload")) {
    auto payload = read_payload(options.text("payload"), limits::kJobPayloadBytes);
    if (!payload) return failure(payload.error());
    (spec->job ? spec->job->payload : spec->event->payload) = std::move(*payload);
  }
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto info = client->schedules().set(options.text("name"), std::move(*spec));
  if (info && !info->remark.empty())
    std::cerr << "headrace: warning: " << printable(info->remark) << '\n';
  return tell_schedule(options, info);
}

}  // namespace headrace::cli
