// The table of job options. Python, the command line, schedules, the daemon and the SQL outbox all
// take their options from it, so each of them accepts the same values. docs/reference/jobs.md lists
// the options. All functions are pure, and any thread may call them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "core/base/rare.h"
#include "headrace/job.h"

namespace headrace {

struct JobExtras;

// A string can stand for a value of any type, as it does on a command line.
enum class JobOptionType : std::uint8_t {
  kNumber,
  kText,
  kTexts,     // A list of strings, or one string.
  kChoice,    // One of a few words, in any letter case.
  kDuration,  // Seconds, or a string with units such as "10m".
  kTime,      // A timestamp, or a string in RFC 3339.
  kDurationOrTime,
  kId,       // 32 hex digits. Dashes are ignored, so a UUID is valid too.
  kHeaders,  // A map of strings, a string NAME=VALUE, or a list of such strings.
};
std::string_view to_string(JobOptionType type);  // "number", "duration" and so on.

struct JobOption {
  std::string_view name{};
  JobOptionType type = JobOptionType::kText;
  // The range of a number, or the most bytes of a string. A duration with a `low` of 1 is a limit,
  // for which 0 is not a valid value.
  std::uint64_t low = 0, high = 0;
  std::size_t most_items = 0;      // The longest list.
  std::string_view item_name{};    // The name for one item of a list, such as "tag".
  bool in_schedules = true;        // False if the jobs of a schedule cannot have the option.
  std::string_view placeholder{};  // The name of the value in a help text.
  std::string_view help{};

  // The name on the command line, such as "max-attempts" or "tag".
  std::string flag() const;
};

// The functions below accept only options that are elements of this table.
std::span<const JobOption> job_options();
const JobOption* find_job_option(std::string_view name);  // Null if no option has this exact name.
// A key in a file or an SQL row may also be spelled like the option's flag, in any letter case.
const JobOption* find_job_option_by_key(std::string_view key);

Result<JobId> parse_job_id(std::string_view text);  // Reads a value of the type kId. kInvalid.

// What a value of 0 means for a limit such as `time_limit`. Arguments refuse it, and files and SQL
// rows use it for "not set".
enum class ZeroLimit : std::uint8_t { kRefused, kUnset };

// Sets the option, or adds to a list or a map. The message of kInvalid does not name the option, because
// callers spell it differently. to_new_job() checks the sizes, and the options against each other.
Result<void> read_option(const JobOption& option, const Value& value, ZeroLimit zero,
                         JobSpec& spec);
// The same for a key in a file or an SQL row. kInvalid also for an unknown key.
Result<void> set_option(JobSpec& spec, std::string_view key, const Value& value);
// The options that are set, in a form that read_option() accepts. Durations are seconds.
ParamSet given_options(const JobSpec& spec);

// These functions handle the options that are stored with the job, in JobExtras.
// Moves the values out of `spec`, except for the headers, which to_new_job() encodes.
void store_options(JobSpec& spec, Rare<JobExtras>& extras);
void restore_options(const JobExtras& extras, JobSpec& spec);
Result<void> check_options(const JobExtras& extras);  // kInvalid if a value is beyond its limit.
std::size_t option_heap_bytes(const JobExtras& extras);

// These functions handle the stored options that JobInfo reports.
bool is_reported(const JobOption& option);
void report_options(const JobExtras& extras, JobInfo& info);
// An option that is not set is nil, or an empty list.
Value reported_value(const JobOption& option, const JobInfo& info);

// The options that have no position of their own in messages and stored records. They share one
// field, which is a map from their names to their values.
std::span<const JobOption> job_options_sent_by_name();
// The result is empty if none of `options` is set.
Bytes encode_options(std::span<const JobOption> options, const JobExtras& extras);
Bytes encode_options(std::span<const JobOption> options, const JobInfo& info);
// Ignores unknown names and invalid values.
void decode_options(BytesView encoded, JobExtras& extras);
void decode_options(BytesView encoded, JobInfo& info);

}  // namespace headrace
