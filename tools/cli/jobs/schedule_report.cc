#include "tools/cli/jobs/schedule_report.h"

#include <array>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/call/schedule_value.h"
#include "nodes/zones/zones.h"
#include "tools/cli/jobs/queue_report.h"
#include "tools/cli/json.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

std::chrono::seconds utc_offset(WallTime time, const std::string& tz) {
  const auto zone = runtime::find_zone(tz).value_or(calendar::utc());
  return zone->period_at(std::chrono::floor<std::chrono::seconds>(time)).offset;
}

const char* weekday_in_zone(WallTime time, const std::string& tz) {
  constexpr std::array<const char*, 7> kNames{"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
  const auto day = std::chrono::floor<std::chrono::days>(time + utc_offset(time, tz));
  return kNames.at(std::chrono::weekday{day}.c_encoding());
}

// 2027-01-01T03:00:00+01:00, with milliseconds if it has any.
std::string in_zone(WallTime time, const std::string& tz) {
  const auto second = std::chrono::floor<std::chrono::seconds>(time);
  const auto offset = utc_offset(time, tz);
  const auto clock = format_rfc3339(time + offset);
  const auto shift = format_rfc3339(WallTime(std::chrono::abs(offset)));
  return clock.substr(0, clock.find('.') + (time - second < Millis{1} ? 0 : 4)) +
         (offset.count() < 0 ? '-' : '+') + shift.substr(shift.find('T') + 1, 5);
}

std::string declarer_text(const Declarer& who) {
  return printable(std::string(to_string(who.kind)) + ' ' + who.source + " at node " +
                   (who.node_name.empty() ? who.node.hex() : who.node_name));
}

std::string state_text(const ScheduleInfo& info) {
  return std::string(to_string(info.state)) + (info.orphan ? " (orphan)" : "");
}

// `info.outcome` describes the newest finished job, which may be older than the last job.
bool has_last_ended(const ScheduleInfo& info) {
  return info.last && info.outcome && info.outcome->job == info.last->id;
}

std::string last_outcome_text(const ScheduleInfo& info) {
  if (has_last_ended(info)) return std::string(to_string(info.outcome->state));
  return info.last && info.spec.job ? "unfinished" : "-";
}

std::string counts_text(const ScheduleCounts& counts) {
  std::string text;
  for (const auto& [name, count] : {std::pair{"fired", counts.fired},
                                    {"caught up", counts.caught_up},
                                    {"skipped", counts.skipped},
                                    {"missed", counts.missed},
                                    {"refused", counts.refused}}) {
    if (count > 0) text += (text.empty() ? "" : ", ") + std::to_string(count) + ' ' + name;
  }
  return cell(text);
}

// Formats the schedule's job or event, as schedule_value() describes it.
std::string made_text(ParamSet made) {
  const auto topic = made.get<std::string>("topic").value_or("");
  made.erase("topic");
  made.erase("params");
  return printable(topic) + options_text(made);
}

std::string time_and_weekday(WallTime time, const std::string& zone) {
  return in_zone(time, zone) + ' ' + weekday_in_zone(time, zone);
}

}  // namespace

std::string schedule_line(const ScheduleInfo& info) {
  auto text = "schedule " + printable(info.name) + " is " + state_text(info);
  if (!info.next.empty() && info.state != ScheduleState::kSuspended) {
    text += "; next: " + time_and_weekday(info.next.front(), info.spec.tz);
  }
  return text + '\n';
}

std::string schedule_preview(const ScheduleInfo& info) {
  constexpr std::size_t kTimes = 6;  // Enough to show that `mon-fri` leaves out the weekend.
  auto text = schedule_line(info);
  // The line of a suspended schedule has no time, but its expression may be mistaken too.
  const std::size_t first = info.state == ScheduleState::kSuspended ? 0 : 1;
  for (auto i = first; i < std::min(info.next.size(), kTimes); ++i) {
    text += (first == 0 ? "  if resumed: " : "  then: ") +
            time_and_weekday(info.next[i], info.spec.tz) + '\n';
  }
  return text;
}

std::string schedules_text(const std::vector<ScheduleInfo>& all, bool wide) {
  Table rows({{"SCHEDULE", Fit::kShrink},
              {"STATE"},
              {"WHEN", Fit::kShrink},
              {"NEXT"},
              {"LAST", Fit::kDrop},
              {"OUTCOME"},
              {"COUNTS", Fit::kDrop}});
  std::string below;
  for (const auto& one : all) {
    const auto& tz = one.spec.tz;
    rows.add({printable(one.name), state_text(one), cell(join_texts(one.spec.when, "; ")),
              one.next.empty() ? "-" : in_zone(one.next.front(), tz),
              one.last ? in_zone(one.last->due, tz) : "-", last_outcome_text(one),
              counts_text(one.counts)});
    if (one.orphan) {
      below += printable(one.name) + ": an orphan of " + declarer_text(one.declarer) + '\n';
    }
    if (!one.remark.empty()) below += printable(one.name + ": " + one.remark) + '\n';
  }
  return rows.text(wide) + (below.empty() ? "" : '\n' + below);
}

std::string schedule_text(const ScheduleInfo& info) {
  const auto& spec = info.spec;
  std::vector<std::vector<std::string>> rows;
  const auto row = [&rows](const char* name, std::string_view text) {
    rows.push_back({name, std::string(text)});
  };
  const auto time = [&spec](WallTime at) { return in_zone(at, spec.tz); };
  row("schedule", printable(info.name));
  row("state", state_text(info));
  if (!info.remark.empty()) row("remark", printable(info.remark));
  for (const auto& when : spec.when) row("when", printable(when));
  row("tz", printable(spec.tz));
  if (spec.first) row("first", time(*spec.first));
  if (spec.last) row("last", time(*spec.last));
  const auto* kind = spec.job ? "job" : "event";
  const auto made = schedule_value(info).get<ParamSet>(kind).value_or(ParamSet());
  const auto params = made.get<ParamSet>("params").value_or(ParamSet());
  row(kind, made_text(made));
  if (!params.empty()) row("params", line(cli::to_json(params)));
  row("catch-up", to_string(spec.catch_up));
  if (spec.job) row("overlap", to_string(spec.overlap));
  if (spec.jitter != Millis{}) row("jitter", format_duration(spec.jitter));
  row("failover", spec.failover ? "yes" : "no");
  row("declared by", declarer_text(info.declarer));
  row("home", info.home_name.empty() ? info.home.hex() : printable(info.home_name));
  if (info.fires_at != info.home) row("fires at", cell(info.fires_at_name));
  if (const auto& last = info.last) {
    row("last fired", time(last->due) + ' ' + kind + ' ' + last->id.hex());
  }
  const bool ended = has_last_ended(info);
  if (info.last && spec.job && !ended) row("outcome", last_outcome_text(info));
  if (const auto& end = info.outcome) {
    row(ended ? "outcome" : "earlier run", std::string(to_string(end->state)) + " at " +
                                               time(end->finished) + " job " + end->job.hex());
  }
  row("counts", counts_text(info.counts));
  if (info.next.empty()) row("next", "-");
  for (const auto& next : info.next) {
    row(next == info.next.front() ? "next" : "", time_and_weekday(next, spec.tz));
  }
  return table(rows);
}

}  // namespace headrace::cli
