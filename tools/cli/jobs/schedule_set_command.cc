// `headrace schedule set`: makes a schedule, or replaces the one of that name.
#include <cctype>
#include <iterator>
#include <sstream>

#include "core/base/utf8.h"
#include "headrace/limits/messages.h"
#include "nodes/daemon/schedule_keys.h"
#include "tools/cli/inputs.h"
#include "tools/cli/jobs/job_options.h"
#include "tools/cli/jobs/schedule_command.h"
#include "tools/cli/jobs/schedule_report.h"
#include "tools/cli/reach.h"

namespace headrace::cli {
namespace {

constexpr const char* kSetHelp =
    "Create a schedule for the whole cluster, or replace the schedule with this name. Put each "
    "WHEN "
    "in quotes. Times are in UTC unless you give --tz. WHEN has one of these forms:\n\n"
    "  'every 5m'            'hourly :15'          'daily 03:00'\n"
    "  'weekly mon 03:00'    'monthly 15 03:00'    'yearly 03-01 03:00'\n"
    "  '@daily'              'at 2027-01-01 09:00'\n"
    "  '[SECOND] MINUTE HOUR DAY MONTH WEEKDAY'\n\n"
    "The last form is a cron expression. With both a day and a weekday, it fires on either.";

void declare_schedule(Options& options) {
  options.positional("name");
  options.rest("word");
  auto made = options.group("What the schedule makes");
  made("job", text_value("TOPIC"), "Add a job with this topic each time.");
  made("event", text_value("TOPIC"), "Publish a durable event with this topic each time.");
  declare_params(options, "What the schedule makes");
  made("payload", text_value("FILE"), "Read the payload from FILE. - is standard input.");
  made("header,H", texts_value("KEY=TEXT"), "A header of the job or the event. May be repeated.");
  auto times = options.group("When the schedule fires");
  times("tz", text_value("ZONE"),
        "A time zone such as Europe/Berlin, or local for this machine's zone. Default: UTC.");
  times("catch-up", text_value("RULE"),
        "How many missed times fire after an outage: none, one or all. Default: one.");
  times("overlap", text_value("RULE"),
        "What to do if the previous job has not finished: skip, queue, allow or cancel. Default: "
        "skip.");
  times("jitter", text_value("DURATION"), "Delay each firing by a random time up to DURATION.");
  times("first", text_value("TIME"),
        "Do not fire before TIME, for example '2027-01-01 09:00'. Intervals count from TIME.");
  times("last", text_value("TIME"), "Do not fire after TIME. A date includes the whole day.");
  times("suspended", "Do not fire until \"headrace schedule resume\".");
  times("no-failover", "Do not let another node fire while the schedule's home node is offline.");
  auto event = options.group("With --event");
  event("retain", "Keep the event as the topic's last value, for \"headrace sub --latest\".");
  event("require", number_value(),
        "Refuse the event if fewer than N durable registrations want it. With 0, an event without "
        "a receiver is lost. By default, it is kept until a durable registration matches.");
  declare_job_flags(options, JobFlags::kOfSchedule);
  options.reaches_node();
  options.example(
      "headrace schedule set nightly '0 3 * * *' --tz Europe/Berlin --job report.make kind=full");
}

// Takes "CRON_TZ=ZONE " off the front of a WHEN, as a crontab has it.
Result<void> take_cron_zone(const Options& options, std::string& when, ScheduleSpec& spec) {
  constexpr std::string_view kPrefix = "CRON_TZ=";
  const auto space = when.find(' ');
  if (!when.starts_with(kPrefix) || space == std::string::npos) return {};
  const auto zone = when.substr(kPrefix.size(), space - kPrefix.size());
  when.erase(0, space + 1);
  const auto other = options.has("tz") ? options.text("tz") : spec.tz;
  if (!other.empty() && other != zone) {
    return fail(Code::kInvalid, "a schedule has one time zone, but " + shown(zone) + " and " +
                                    shown(other) + " are given");
  }
  return daemon::set_schedule_key(spec, "tz", zone);
}

// Whether a word is a line of a crontab, which has a command after its five fields.
bool has_crontab_command(const std::string& word) {
  std::istringstream text(word);
  const Arguments fields{std::istream_iterator<std::string>(text), {}};
  if (fields.size() < 6) return false;
  const auto first = static_cast<unsigned char>(fields[0].front());
  if (first != '*' && std::isdigit(first) == 0) return false;
  const bool is_path = fields[5].find_first_of("/.~") == 0;
  return is_path || (fields.size() > 6 && fields[6].find_first_of("0123456789*") != 0);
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
  std::optional<unsigned> require;
  if (options.has("require")) {
    const auto given = options.number("require", 0, UINT32_MAX);
    if (!given) return fail(given.error());
    require = static_cast<unsigned>(*given);
  }
  return DurableEvent{.topic = options.text("event"),
                      .params = std::move(*params),
                      .headers = std::move(*headers),
                      .require = require,
                      .retain = options.has("retain")};
}

// The job or the event, without its payload.
Result<void> read_made(const Options& options, const Arguments& parameters, ScheduleSpec& spec) {
  if (options.has("job") == options.has("event")) {
    return fail(Code::kInvalid, "give either --job TOPIC or --event TOPIC");
  }
  if (options.has("job")) {
    return refuse_given(options, {"retain", "require"}, "--event")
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
  auto parameters = param_arguments(options);
  for (auto word : options.all("word")) {
    if (const auto taken = take_cron_zone(options, word, spec); !taken) return fail(taken.error());
    if (has_crontab_command(word)) {
      return fail(Code::kInvalid,
                  shown(word) +
                      " ends with a command, but a schedule makes a job; give only the "
                      "times and --job TOPIC, and run the command with \"headrace job run TOPIC -- "
                      "COMMAND\"");
    }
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

int run_schedule_set(const Arguments& arguments) {
  Options options("schedule set",
                  "NAME WHEN... (--job TOPIC | --event TOPIC) [KEY=TEXT...] [OPTION...]", kSetHelp);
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
  if (info && !info->remark.empty()) print_warning(printable(info->remark));
  return tell_schedule(options, info, schedule_preview);
}

}  // namespace headrace::cli
