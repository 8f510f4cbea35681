// What one firing of a schedule makes. Pure functions.
#pragma once

#include "core/call/event_row.h"
#include "core/call/schedule_codec.h"

namespace headrace::schedule {

inline constexpr std::string_view kTag = "schedule:";  // and its name: of each of its jobs

// These two are part of the protocol: all nodes, of all releases, must come to the same.
std::uint64_t name_hash(std::string_view name);
JobId firing_id(std::string_view name, WallTime due);

struct FiringContext {
  std::string name;
  WallTime due{};
  JobId id{};
  bool caught_up = false;
  bool by_hand = false;
  bool may_repeat = false;            // a job may exist for this time already
  std::optional<WallTime> expires{};  // for a job that has no expiry of its own; its delay is added
};

struct FiringOutput {
  std::optional<NewJob> job{};
  Bytes event{};  // else: an EventRow
};

// kInvalid: the definition is none that can fire, whatever the occasion.
Result<FiringOutput> make(const ScheduleDefinition& definition, const FiringContext& occasion);

}  // namespace headrace::schedule
