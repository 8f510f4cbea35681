// NewJob: a job to be added, on its way from a program to its node, and from there to the owner.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/rare.h"
#include "core/call/action.h"
#include "core/call/workflow/step.h"
#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/ids.h"
#include "headrace/job.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"
#include "headrace/time.h"

namespace headrace {

inline constexpr std::size_t kRequestDigestBytes = 16;

// The rarely used options of JobSpec, in the form that is sent and stored. A new option needs a
// member at the end, and no change of fields(): see job_options_sent_by_name().
struct JobExtras {
  std::string queue{}, key{}, unique{}, title{};
  std::vector<std::string> tags{};
  UniqueUntil unique_until = UniqueUntil::kDone;
  Millis unique_for{}, delay{}, expires_in{}, time_limit{}, soft_time_limit{};
  std::optional<WallTime> expires{};
  std::optional<JobId> retry_of{};
  std::string correlation_id{};
  // From encode_headers(). Headers have a field of their own, so that an owner never decodes them.
  Bytes headers{};
  std::optional<WallTime> deadline{};
  Millis deadline_in{};
  KeyUntil key_until = KeyUntil::kReturned;
  UniqueAfter unique_after = UniqueAfter::kSuccess;
  // No option. The gateway sets this hash, which an add with the same ID must have too, or none.
  Bytes request_digest{};
  // No option. Set if the caller chose the ID of a job with a payload or parts: see ContentDigest.
  Bytes content_digest{};

  bool operator==(const JobExtras&) const = default;
  bool has_deadline() const { return deadline || deadline_in != Millis{}; }
  bool has_stop_options() const { return has_deadline() || key_until != KeyUntil::kReturned; }
  std::size_t bytes() const;  // The size in memory, which exceeds the size on the wire.
  template <typename Fields>
  void fields(Fields& f) {
    f.text(queue, limits::kQueueNameBytes)
        .text(key, limits::kJobKeyBytes)
        .text(unique, limits::kJobKeyBytes);
    f.text(title, limits::kJobKeyBytes)
        .texts(tags, limits::kJobTags, limits::kNameBytes)
        .number(unique_until, 1);
    f.millis(unique_for)
        .millis(delay)
        .millis(expires_in)
        .millis(time_limit)
        .millis(soft_time_limit);
    f.time(expires).id(retry_of);
    const Bytes before = named_options();
    Bytes named = before;  // NOLINT(performance-unnecessary-copy-initialization): Get changes it.
    f.later(named, Bytes{});
    if (named != before) set_named_options(named);
    f.later_if(!headers.empty(), [&] { f.bin(headers, limits::kHeadersBytes); });
    f.later_if(deadline.has_value(), [&] { f.time(deadline); });
    f.later_if(!request_digest.empty(), [&] { f.bin(request_digest, kRequestDigestBytes); });
    f.later(content_digest, Bytes{});
  }
  Bytes named_options() const;
  void set_named_options(BytesView encoded);
};

struct NewJob {
  static constexpr unsigned kLevels = 3;

  std::optional<JobId> id{};  // Generated on the caller's side.
  std::string topic{};
  std::uint8_t priority = 4;
  std::optional<WallTime> not_before{};
  std::uint32_t max_attempts = 10;
  Level level = Level::kDisk;
  Bytes params{};  // encoded
  Bytes payload{};
  Rare<JobExtras> extras{};
  bool fixed_priority = false, fixed_attempts = false;
  // These two are not among fields(), so only the owner can set them.
  bool has_queue_of_task = false;
  Rare<WorkflowStep> step{};

  bool has_own_priority() const { return fixed_priority || priority != 4; }
  bool has_own_attempts() const { return fixed_attempts || max_attempts != 10; }

  template <typename Fields>
  void fields(Fields& f) {
    if (!id) id.emplace();
    f.id(*id).text(topic, limits::kTopicBytes).number(priority, 9).time(not_before);
    // Schedules store this form. Its number also says whether extras follow, and whether they have
    // a stop option.
    unsigned form = static_cast<unsigned>(level) + (extras ? kLevels : 0);
    if (extras && extras->has_stop_options()) form += kLevels;
    f.number(max_attempts).number(form, 3 * kLevels - 1);
    level = static_cast<Level>(form % kLevels);
    f.bin(params, limits::kParamsBytes).payload(payload);
    if (form >= kLevels) f.one(extras.edit());
    f.later(fixed_priority, false).later(fixed_attempts, false);
  }
};

// The message of kInvalid names the value and the broken rule.
Result<void> check_new(const NewJob& job);
Result<void> check_new(const std::vector<NewJob>& jobs);
// Checks the spec, and encodes its parameters.
Result<NewJob> to_new_job(JobSpec&& spec);
// The same, but the job gets `id` and no content digest. For an ID that the caller has not chosen.
Result<NewJob> to_new_job(JobSpec&& spec, std::optional<JobId> id);
// Lets the job start no earlier than after `delay` and at `not_before`. kInvalid: it could never run.
Result<void> hold_back(NewJob& job, Millis delay, std::optional<WallTime> not_before);
// The durability level that the answer to an add of these jobs can report.
Level weakest_level(const std::vector<NewJob>& jobs);
// kInvalid: an invalid topic, selector or name, or a limit above what one answer can hold.
Result<void> check_filter(const JobFilter& filter);

namespace call {

// Appends an optional priority to a list of fields, as the priority plus one, or 0 for none.
void later_priority(auto& f, std::optional<std::uint8_t>& priority) {
  unsigned coded = priority ? *priority + 1U : 0U;
  f.later_if(coded != 0, [&] { f.number(coded, 10); });
  if (coded != 0 && !priority) priority = static_cast<std::uint8_t>(coded - 1);
}

}  // namespace call
}  // namespace headrace
