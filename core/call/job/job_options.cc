#include "core/call/job/job_options.h"

#include <algorithm>
#include <array>
#include <type_traits>
#include <variant>

#include "core/base/words.h"
#include "core/call/job/job_option_types.h"
#include "core/call/job/new_job.h"
#include "core/queue/option_value.h"
#include "core/value/value_codec.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/messages.h"

namespace headrace {
namespace {

using namespace option_types;

// The options that are more than one member of JobSpec, or that JobExtras does not hold in the
// same form.

Result<void> read_priority(const JobOption& option, const Value& value, JobSpec& spec) {
  unsigned priority = 0;
  if (auto good = parse_value(option, value, priority); !good) return good;
  spec.priority = static_cast<int>(priority);
  spec.fixed_priority = true;
  return {};
}

Value write_priority(const JobSpec& spec) {
  return spec.fixed_priority || spec.priority != JobSpec{}.priority ? spec.priority : Value();
}

Result<void> read_attempts(const JobOption& option, const Value& value, JobSpec& spec) {
  spec.fixed_attempts = true;
  auto good = parse_value(option, value, spec.max_attempts);
  if (good) return good;
  if (!job::OptionValue(without_plus(value)).unlimited() && value != Value(kUnlimited)) {
    good.error().message += ", nor 'unlimited'";
    return good;
  }
  spec.max_attempts = kUnlimited;
  return {};
}

Value write_attempts(const JobSpec& spec) {
  if (spec.max_attempts == kUnlimited) return "unlimited";
  const bool set = spec.fixed_attempts || spec.max_attempts != JobSpec{}.max_attempts;
  return set ? spec.max_attempts : Value();
}

Result<void> read_level(const JobOption&, const Value& value, JobSpec& spec) {
  const auto text = value.as_text();
  if (!text) return fail(text.error());
  const auto level = parse_level(plain_name(*text));
  if (!level) return fail(level.error());
  spec.level = *level;
  return {};
}

Value write_level(const JobSpec& spec) {
  return spec.level == Level::kDisk ? Value() : to_string(spec.level);
}

Result<void> read_id(const JobOption&, const Value& value, JobSpec& spec) {
  const auto text = value.as_text();
  if (!text) return fail(text.error());
  const auto id = parse_job_id(*text);
  if (!id) return fail(id.error());
  spec.id = *id;
  return {};
}

Value write_id(const JobSpec& spec) { return spec.id ? spec.id->hex() : Value(); }

Result<void> read_not_before(const JobOption& option, const Value& value, JobSpec& spec) {
  return parse_value(option, value, spec.not_before);
}

Value write_not_before(const JobSpec& spec) { return spec.not_before ? *spec.not_before : Value(); }

template <auto kTime, auto kDuration>
Result<void> read_time_or_duration(const JobOption& option, const Value& value, JobSpec& spec) {
  const auto* text = value.get_if<std::string>();
  const bool is_time = text != nullptr
                           ? text->find(':') != std::string::npos || text->find('-') == 4
                           : value.type() == Value::Type::kTime;
  return is_time ? parse_value(option, value, spec.*kTime)
                 : parse_value(option, value, spec.*kDuration);
}

template <auto kTime, auto kDuration>
Value write_time_or_duration(const JobSpec& spec) {
  const auto& time = spec.*kTime;
  return time ? *time : value_if_set(spec.*kDuration);
}

Result<void> read_headers(const JobOption& option, const Value& value, JobSpec& spec) {
  return parse_value(option, value, spec.headers);
}

Value write_headers(const JobSpec& spec) { return value_if_set(spec.headers); }

// The members that hold a stored option. The value T{} means that the option is not set.
template <typename T>
struct OptionMembers {
  T JobSpec::*spec = nullptr;
  T JobExtras::*extras = nullptr;
  T JobInfo::*info = nullptr;  // Null if JobInfo does not report the option.
};

template <typename T>
constexpr OptionMembers<T> stored_in(T JobSpec::*spec, T JobExtras::*extras,
                                     T JobInfo::*info = nullptr) {
  return {spec, extras, info};
}

// A row has `members`, or `read` and `write`, which take precedence.
struct OptionRow {
  JobOption option{};
  std::variant<std::monostate, OptionMembers<std::string>, OptionMembers<Texts>,
               OptionMembers<Millis>, OptionMembers<UniqueUntil>, OptionMembers<KeyUntil>,
               OptionMembers<UniqueAfter>, OptionMembers<unsigned>>
      members{};
  Result<void> (*read)(const JobOption&, const Value&, JobSpec&) = nullptr;
  Value (*write)(const JobSpec&) = nullptr;
};

// Add new options at the end.
constexpr auto kOptionRows = std::to_array<OptionRow>({
    {.option = {.name = "priority",
                .type = JobOptionType::kNumber,
                .high = 9,
                .placeholder = "N",
                .help = "0 to 9; 9 runs first. Default: the queue's, or 4."},
     .read = read_priority,
     .write = write_priority},
    {.option = {.name = "max_attempts",
                .type = JobOptionType::kNumber,
                .low = 1,
                .high = limits::kAttempts,
                .placeholder = "N",
                .help = "1 to 1000, or unlimited. Default: the queue's, or 10."},
     .read = read_attempts,
     .write = write_attempts},
    {.option = {.name = "level",
                .type = JobOptionType::kChoice,
                .in_schedules = false,
                .placeholder = "LEVEL",
                .help = "Durability level: disk (default), os or memory."},
     .read = read_level,
     .write = write_level},
    {.option = {.name = "id",
                .type = JobOptionType::kId,
                .in_schedules = false,
                .placeholder = "ID",
                .help = "32 hex digits or a UUID, which makes the add idempotent."},
     .read = read_id,
     .write = write_id},
    {.option = {.name = "queue",
                .high = limits::kQueueNameBytes,
                .placeholder = "NAME",
                .help = "Use this queue, not the one that matches the topic."},
     .members = stored_in(&JobSpec::queue, &JobExtras::queue)},
    {.option = {.name = "key",
                .high = limits::kJobKeyBytes,
                .placeholder = "KEY",
                .help = "Jobs with the same key run one at a time, in order."},
     .members = stored_in(&JobSpec::key, &JobExtras::key, &JobInfo::key)},
    {.option = {.name = "delay",
                .type = JobOptionType::kDuration,
                .placeholder = "DURATION",
                .help = "Wait this long before starting, for example 90 or 10m."},
     .members = stored_in(&JobSpec::delay, &JobExtras::delay)},
    {.option = {.name = "not_before",
                .type = JobOptionType::kTime,
                .in_schedules = false,
                .placeholder = "TIME",
                .help = "Do not start before TIME, such as 2026-11-30T12:00:00Z."},
     .read = read_not_before,
     .write = write_not_before},
    {.option = {.name = "expires",
                .type = JobOptionType::kDurationOrTime,
                .low = 1,
                .placeholder = "DURATION",
                .help = "Start no attempt later than this."},
     .members = stored_in(&JobSpec::expires_in, &JobExtras::expires_in),
     .read = read_time_or_duration<&JobSpec::expires, &JobSpec::expires_in>,
     .write = write_time_or_duration<&JobSpec::expires, &JobSpec::expires_in>},
    {.option = {.name = "unique",
                .high = limits::kJobKeyBytes,
                .placeholder = "KEY",
                .help = "Add no job while a job with this topic holds KEY."},
     .members = stored_in(&JobSpec::unique, &JobExtras::unique, &JobInfo::unique)},
    {.option = {.name = "unique_until",
                .type = JobOptionType::kChoice,
                .placeholder = "WHEN",
                .help = "Hold the unique key until: done (default) or started."},
     .members = stored_in(&JobSpec::unique_until, &JobExtras::unique_until)},
    {.option = {.name = "unique_for",
                .type = JobOptionType::kDuration,
                .low = 1,
                .placeholder = "DURATION",
                .help = "Hold the unique key at least this long after the add."},
     .members = stored_in(&JobSpec::unique_for, &JobExtras::unique_for)},
    {.option = {.name = "time_limit",
                .type = JobOptionType::kDuration,
                .low = 1,
                .placeholder = "DURATION",
                .help = "An attempt fails after this long."},
     .members = stored_in(&JobSpec::time_limit, &JobExtras::time_limit)},
    {.option = {.name = "soft_time_limit",
                .type = JobOptionType::kDuration,
                .low = 1,
                .placeholder = "DURATION",
                .help = "Ask the handler to stop after this long."},
     .members = stored_in(&JobSpec::soft_time_limit, &JobExtras::soft_time_limit)},
    {.option = {.name = "title",
                .high = limits::kJobKeyBytes,
                .placeholder = "TEXT",
                .help = "The job's display name."},
     .members = stored_in(&JobSpec::title, &JobExtras::title, &JobInfo::title)},
    {.option = {.name = "tags",
                .type = JobOptionType::kTexts,
                .high = limits::kNameBytes,
                .most_items = limits::kJobTags,
                .item_name = "tag",
                .placeholder = "TAG",
                .help = "A label to find the job by. May be repeated."},
     .members = stored_in(&JobSpec::tags, &JobExtras::tags, &JobInfo::tags)},
    {.option = {.name = "correlation_id",
                .high = limits::kJobKeyBytes,
                .placeholder = "TEXT",
                .help = "Ties the job to the request that caused it."},
     .members =
         stored_in(&JobSpec::correlation_id, &JobExtras::correlation_id, &JobInfo::correlation_id)},
    {.option = {.name = "headers",
                .type = JobOptionType::kHeaders,
                .item_name = "header",
                .placeholder = "NAME=VALUE",
                .help = "A header for the job's handler. May be repeated."},
     .read = read_headers,
     .write = write_headers},
    {.option = {.name = "deadline",
                .type = JobOptionType::kDurationOrTime,
                .low = 1,
                .placeholder = "DURATION",
                .help = "Stop the job and all its parts at this time."},
     .members = stored_in(&JobSpec::deadline_in, &JobExtras::deadline_in),
     .read = read_time_or_duration<&JobSpec::deadline, &JobSpec::deadline_in>,
     .write = write_time_or_duration<&JobSpec::deadline, &JobSpec::deadline_in>},
    {.option = {.name = "key_until",
                .type = JobOptionType::kChoice,
                .placeholder = "WHEN",
                .help = "Hold the ordering key until: returned (default) or done."},
     .members = stored_in(&JobSpec::key_until, &JobExtras::key_until)},
    {.option = {.name = "unique_after",
                .type = JobOptionType::kChoice,
                .placeholder = "END",
                .help = "Ends that keep a timed key: success (default) or any."},
     .members = stored_in(&JobSpec::unique_after, &JobExtras::unique_after)},
});

// The first rows have a position in the protocol. This number never changes.
constexpr std::size_t kOptionsSentByPosition = 16;

constexpr auto kJobOptions = [] {
  std::array<JobOption, kOptionRows.size()> options{};
  for (std::size_t i = 0; i < options.size(); ++i) options[i] = kOptionRows[i].option;
  return options;
}();

const OptionRow& row_of(const JobOption& option) {
  return kOptionRows.at(static_cast<std::size_t>(&option - kJobOptions.data()));
}

// Calls `use` with the OptionMembers of the row, if the row has any.
template <typename Use>
void with_members(const OptionRow& row, const Use& use) {
  std::visit(
      [&](const auto& members) {
        if constexpr (requires { members.spec; }) use(members);
      },
      row.members);
}

// The member of `holder`, which is a JobExtras or a JobInfo. Null if it has none for the option.
template <typename T, typename Holder>
auto* member_in(const OptionMembers<T>& members, Holder& holder) {
  if constexpr (std::is_same_v<std::remove_const_t<Holder>, JobExtras>) {
    return &(holder.*members.extras);
  } else {
    return members.info != nullptr ? &(holder.*members.info) : nullptr;
  }
}

template <typename Holder>
Bytes encode_by_name(std::span<const JobOption> options, const Holder& holder) {
  ParamSet named;
  for (const auto& option : options) {
    with_members(row_of(option), [&]<typename T>(const OptionMembers<T>& members) {
      const T* const member = member_in(members, holder);
      if (member != nullptr && *member != T{})
        named.set(std::string(option.name), plain_value(*member));
    });
  }
  return named.empty() ? Bytes{} : encode(named).value_or(Bytes{});
}

template <typename Holder>
void decode_by_name(BytesView encoded, Holder& holder) {
  const auto named = decode_params(encoded);
  if (!named) return;
  for (const Param& given : *named) {
    const auto* option = find_job_option(given.name);
    if (option == nullptr) continue;
    with_members(row_of(*option), [&]<typename T>(const OptionMembers<T>& members) {
      T* const member = member_in(members, holder);
      T value{};
      if (member != nullptr && parse_value(*option, given.value, value) &&
          check_value(*option, value)) {
        *member = std::move(value);
      }
    });
  }
}

}  // namespace

std::string_view to_string(JobOptionType type) {
  constexpr std::array<std::string_view, 9> kNames{
      "number",           "string", "list of strings", "word", "duration", "time",
      "duration or time", "UUID",   "map of strings"};
  return kNames.at(static_cast<std::size_t>(type));
}

std::string JobOption::flag() const {
  std::string text(item_name.empty() ? name : item_name);
  std::replace(text.begin(), text.end(), '_', '-');
  return text;
}

std::span<const JobOption> job_options() { return kJobOptions; }

const JobOption* find_job_option(std::string_view name) {
  for (const auto& option : kJobOptions) {
    if (option.name == name) return &option;
  }
  return nullptr;
}

const JobOption* find_job_option_by_key(std::string_view key) {
  const auto name = plain_name(key);
  for (const auto& option : kJobOptions) {
    if (option.name == name || (!name.empty() && option.item_name == name)) return &option;
  }
  return nullptr;
}

Result<JobId> parse_job_id(std::string_view text) {
  if (text.find('-') == std::string_view::npos) return JobId::parse(text);
  std::string digits(text);
  std::erase(digits, '-');
  return JobId::parse(digits);
}

Result<void> read_option(const JobOption& option, const Value& value, ZeroLimit zero,
                         JobSpec& spec) {
  const OptionRow& row = row_of(option);
  Result<void> good;
  if (row.read != nullptr) {
    good = row.read(option, value, spec);
  } else {
    with_members(
        row, [&](const auto& members) { good = parse_value(option, value, spec.*members.spec); });
  }
  const auto* duration = std::get_if<OptionMembers<Millis>>(&row.members);
  if (!good || duration == nullptr || option.low == 0 || zero == ZeroLimit::kUnset) return good;
  // A value that is a time leaves the duration at 0.
  const bool is_time = option.type == JobOptionType::kDurationOrTime && !row.write(spec).is_nil();
  if (is_time || spec.*duration->spec != Millis{}) return good;
  return fail(Code::kInvalid, "give more than 0, or leave the option out");
}

Result<void> set_option(JobSpec& spec, std::string_view key, const Value& value) {
  const auto* option = find_job_option_by_key(key);
  if (option == nullptr) return fail(Code::kInvalid, "a job has no such option");
  return read_option(*option, value, ZeroLimit::kUnset, spec);
}

ParamSet given_options(const JobSpec& spec) {
  ParamSet given;
  for (const auto& row : kOptionRows) {
    Value value;
    if (row.write != nullptr) {
      value = row.write(spec);
    } else {
      with_members(row, [&](const auto& members) { value = value_if_set(spec.*members.spec); });
    }
    if (!value.is_nil()) given.set(std::string(row.option.name), std::move(value));
  }
  return given;
}

// Every add passes through this function. Unrolling lets the compiler resolve each row.
[[gnu::flatten]] void store_options(JobSpec& spec, Rare<JobExtras>& extras) {
#pragma GCC unroll 64
  for (const auto& row : kOptionRows) {
    with_members(row, [&]<typename T>(const OptionMembers<T>& members) {
      T& value = spec.*members.spec;
      if (value != T{}) extras.edit().*members.extras = std::move(value);
    });
  }
  if (spec.expires) extras.edit().expires = spec.expires;
  if (spec.deadline) extras.edit().deadline = spec.deadline;
}

void restore_options(const JobExtras& extras, JobSpec& spec) {
  for (const auto& row : kOptionRows) {
    with_members(row, [&](const auto& members) { spec.*members.spec = extras.*members.extras; });
  }
  spec.expires = extras.expires;
  spec.deadline = extras.deadline;
  spec.headers = decode_headers(extras.headers);
}

// Unrolled like store_options(), as is the next function.
[[gnu::flatten]] Result<void> check_options(const JobExtras& extras) {
  Result<void> good;
#pragma GCC unroll 64
  for (const auto& row : kOptionRows) {
    with_members(row, [&]<typename T>(const OptionMembers<T>& members) {
      const T& value = extras.*members.extras;
      if (value != T{} && good) good = check_value(row.option, value);
    });
  }
  return good;
}

[[gnu::flatten]] std::size_t option_heap_bytes(const JobExtras& extras) {
  std::size_t bytes = 0;
#pragma GCC unroll 64
  for (const auto& row : kOptionRows) {
    with_members(row, [&](const auto& members) { bytes += heap_bytes(extras.*members.extras); });
  }
  return bytes;
}

bool is_reported(const JobOption& option) {
  bool reported = false;
  with_members(row_of(option), [&](const auto& members) { reported = members.info != nullptr; });
  return reported;
}

void report_options(const JobExtras& extras, JobInfo& info) {
  for (const auto& row : kOptionRows) {
    with_members(row, [&](const auto& members) {
      if (members.info != nullptr) info.*members.info = extras.*members.extras;
    });
  }
}

Value reported_value(const JobOption& option, const JobInfo& info) {
  Value value;
  with_members(row_of(option), [&](const auto& members) {
    if (const auto* member = member_in(members, info)) {
      value = option.type == JobOptionType::kTexts ? plain_value(*member) : value_if_set(*member);
    }
  });
  return value;
}

std::span<const JobOption> job_options_sent_by_name() {
  return job_options().subspan(kOptionsSentByPosition);
}

Bytes encode_options(std::span<const JobOption> options, const JobExtras& extras) {
  return encode_by_name(options, extras);
}

Bytes encode_options(std::span<const JobOption> options, const JobInfo& info) {
  return encode_by_name(options, info);
}

void decode_options(BytesView encoded, JobExtras& extras) { decode_by_name(encoded, extras); }
void decode_options(BytesView encoded, JobInfo& info) { decode_by_name(encoded, info); }

}  // namespace headrace
