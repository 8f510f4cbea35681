// Builds the job or event of one firing of a schedule. All functions are pure.
#pragma once

#include "core/call/event_row.h"
#include "core/call/schedule_codec.h"

namespace headrace::schedule {

// Each job of a schedule has a tag that consists of this prefix and the schedule's name.
inline constexpr std::string_view kTag = "schedule:";

// Stored jobs and marks depend on these two, so their values must never change.
std::uint64_t name_hash(std::string_view name);
JobId firing_id(std::string_view name, WallTime due);
// The name_hash() of the only schedule for which firing_id() can return this ID.
std::uint64_t name_hash_in(const JobId& id);

struct FiringContext {
  std::string name;
  WallTime due{};
  JobId id{};
  bool caught_up = false;
  bool by_hand = false;
  bool may_repeat = false;            // A job may already exist for this time.
  std::optional<WallTime> expires{};  // For a job without its own expiry. The job's delay is added.
};

struct FiringOutput {
  std::optional<NewJob> job{};
  Bytes event{};                       // An EventRow, if there is no job.
  std::string credential{}, tenant{};  // The scheduler copies both from the schedule's Record.
};

// kInvalid: the definition can never fire, whatever the context.
Result<FiringOutput> make(const ScheduleDefinition& definition, const FiringContext& occasion);

}  // namespace headrace::schedule
