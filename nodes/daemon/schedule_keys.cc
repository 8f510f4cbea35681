#include "nodes/daemon/schedule_keys.h"

#include <algorithm>
#include <array>
#include <set>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/calendar/calendar.h"
#include "core/call/job/job_options.h"
#include "core/queue/option_value.h"
#include "headrace/schedules.h"
#include "nodes/database/item.h"
#include "nodes/zones/zones.h"

namespace headrace::daemon {
namespace {

template <typename T, typename Field>
Result<void> put(Result<T> read, Field& field) {
  return std::move(read).map([&](T value) { field = std::move(value); });
}

Result<bool> to_flag(const Value& value) {
  job::OptionValue option(value);
  const bool flag = option.flag();
  if (option.fault().empty()) return flag;
  return fail(Code::kInvalid, shown(option.text()) + " is neither true nor false");
}

Result<std::vector<std::string>> to_whens(const Value& value) {
  const auto* list = value.get_if<Value::Array>();
  std::vector<std::string> all;
  for (const auto& one : list != nullptr ? *list : Value::Array(1, value)) {
    if (!put(one.as<std::string>(), all.emplace_back())) {
      return fail(Code::kInvalid,
                  R"(give a string such as "0 3 * * *" or "every 5m", or a list of strings)");
    }
  }
  return all;
}

// `of_day` is the time of day for a date without a time.
Result<WallTime> to_bound(const Value& value, const std::string& tz, const char* of_day) {
  if (value.as_time()) return value.as_time();
  const auto text = job::OptionValue(value).text();
  if (auto time = parse_rfc3339(text)) return time;
  const auto zone = runtime::given_zone(tz);
  if (!zone) return fail(zone.error());
  const bool date = text.find(':') == std::string::npos;
  const auto times = calendar::Calendar::parse({"at " + text + (date ? of_day : "")}, *zone);
  if (const auto time = times ? times->next(WallTime{}) : std::nullopt) return *time;
  return fail(Code::kInvalid,
              "invalid time " + shown(text) +
                  ": write it as 2027-01-01, 2027-01-01 09:00 or 2027-01-01T09:00:00Z");
}

template <typename Made>
Result<void> set_made_key(Made& made, const std::string& key, const Value& value) {
  if (key == "params") return put(value.as<ParamSet>(), made.params);
  if (key == "payload") return put(value.as<std::string>(), made.payload);
  using database::set_option;  // for an event
  using headrace::set_option;  // for a job
  return set_option(made, key, value);
}

// Returns "" unless the key is a well-known mistake.
std::string hint_for_key(const std::string& key) {
  if (key == "timezone" || key == "time_zone" || key == "zone") return "; write tz";
  if (key == "cron" || key == "schedule" || key == "every" || key == "at" || key == "time") {
    return R"(; write when, as in when = "0 3 * * *" or when = "every 5m")";
  }
  if (key == "command" || key == "exec" || key == "run") {
    return "; a schedule adds a job, so set job to a topic, and run the command in a [[consume]] "
           "entry for that topic";
  }
  if (key == "topic") return "; write job or event";
  return {};
}

// The other keys depend on these.
bool is_read_first(const ScheduleKey& key) {
  constexpr std::array<std::string_view, 4> kFirst{"name", "tz", "job", "event"};
  return std::ranges::find(kFirst, plain_name(key.name)) != kFirst.end();
}

Result<void> take_key(NamedSchedule& schedule, const ScheduleKey& key) {
  auto set = plain_name(key.name) == "name" ? put(key.value.as<std::string>(), schedule.name)
                                            : set_schedule_key(schedule.spec, key.name, key.value);
  if (!set) set.error().message.insert(0, key.where + shown(key.name) + ": ");
  return set;
}

// Applies the keys to a valid schedule one by one, and returns the first that causes `fault`.
const ScheduleKey* to_blame(const std::vector<ScheduleKey>& keys, const Error& fault) {
  NamedSchedule schedule{"a", {.when = {"@daily"}}};
  for (const auto& key : keys) {
    if (!take_key(schedule, key)) return nullptr;
    auto spec = schedule.spec;
    if (!spec.job && !spec.event) spec.job = JobSpec{"a"};
    const auto good = check_schedule(schedule.name, spec);
    if (!good && good.error().message == fault.message) return &key;
  }
  return nullptr;
}

}  // namespace

Result<void> set_schedule_key(ScheduleSpec& spec, const std::string& name, const Value& value) {
  const auto key = plain_name(name);
  const auto text = job::OptionValue(value).text();
  if (key == "when") return put(to_whens(value), spec.when);
  if (key == "tz") return runtime::given_zone(text).map([&](const auto&) { spec.tz = text; });
  if (key == "job") return put(value.as<std::string>(), spec.job.emplace().topic);
  if (key == "event") return put(value.as<std::string>(), spec.event.emplace().topic);
  if (key == "catch_up") return put(parse_catch_up(text), spec.catch_up);
  if (key == "overlap") return put(parse_overlap(text), spec.overlap);
  if (key == "jitter") return put(parse_duration(text), spec.jitter);
  if (key == "first") return put(to_bound(value, spec.tz, " 00:00"), spec.first);
  if (key == "last") return put(to_bound(value, spec.tz, " 23:59:59"), spec.last);
  if (key == "suspended") return put(to_flag(value), spec.suspended);
  if (key == "failover") return put(to_flag(value), spec.failover);
  if (spec.job) return set_made_key(*spec.job, key, value);
  if (spec.event) return set_made_key(*spec.event, key, value);
  return fail(Code::kInvalid, "a schedule has no such key");
}

Result<NamedSchedule> read_schedule(std::vector<ScheduleKey> keys, const std::string& where) {
  std::set<std::string> given;
  for (const auto& key : keys) {
    if (const auto hint = hint_for_key(plain_name(key.name)); !hint.empty()) {
      return fail(Code::kInvalid, key.where + "a schedule has no key " + shown(key.name) + hint);
    }
    if (given.insert(plain_name(key.name)).second) continue;
    return fail(Code::kInvalid, key.where + shown(key.name) + " is given twice");
  }
  if (!given.contains("name") || !given.contains("when") ||
      given.contains("job") == given.contains("event")) {
    return fail(Code::kInvalid, where + "a schedule needs name, when, and either job or event");
  }
  std::stable_partition(keys.begin(), keys.end(), is_read_first);
  NamedSchedule schedule;
  for (const auto& key : keys) {
    if (const auto taken = take_key(schedule, key); !taken) return fail(taken.error());
  }
  const auto good = check_schedule(schedule.name, schedule.spec);
  if (good) return schedule;
  const auto* key = to_blame(keys, good.error());
  return fail(Code::kInvalid, (key != nullptr ? key->where : where) + good.error().message);
}

}  // namespace headrace::daemon
