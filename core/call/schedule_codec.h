// The encoding of schedules in messages and in the store. All functions are pure.
#pragma once

#include "core/call/fields.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"
#include "headrace/schedule.h"

namespace headrace {

inline constexpr std::size_t kDeclarerBytes = 512;

// A ScheduleSpec in canonical form, so that equivalent specs compare equal.
struct ScheduleDefinition {
  enum class Suspended : std::uint8_t { kAsItIs, kNo, kYes };

  std::vector<std::string> when{};
  std::string tz{};
  Bytes item{};  // The job or event, encoded like Items.
  CatchUp catch_up = CatchUp::kOne;
  Overlap overlap = Overlap::kSkip;
  Millis jitter{};
  std::optional<WallTime> first{}, last{};
  Suspended suspended = Suspended::kAsItIs;
  bool failover = true;

  bool operator==(const ScheduleDefinition&) const = default;
  void fields(auto& f) {
    f.texts(when, limits::kScheduleWhens, limits::kWhenBytes).text(tz, limits::kNameBytes);
    f.bin(item, limits::kSettingBytes).number(catch_up, 2).number(overlap, 3).millis(jitter);
    f.time(first).time(last).number(suspended, 2).flag(failover);
  }
};

// Tells programs apart, whatever their paths and versions. The values are of schedule::name_hash().
struct ProgramIdentity {
  static constexpr std::size_t kNames = 4;

  std::vector<std::uint64_t> names{};  // Of ScheduleSpec::program. Empty if they are not known.
  std::uint64_t handler = 0;           // Of ScheduleSpec::handler. 0 if the program has none.

  bool operator==(const ProgramIdentity&) const = default;
  void fields(auto& f) { f.numbers(names, kNames, UINT64_MAX).number(handler); }
};

// These two return kInvalid. Only core/schedule checks whether a schedule can fire.
Result<void> check_schedule_name(std::string_view name);
Result<ScheduleDefinition> to_definition(ScheduleSpec spec);
ScheduleSpec to_spec(const ScheduleDefinition& definition);

struct ScheduleRow {
  ScheduleInfo info{};  // `info.spec` is not set.
  ScheduleDefinition definition{};
};

// The answer to every call about schedules. Only the requested part is filled in.
struct ScheduleAnswer {
  std::vector<ScheduleRow> rows{};
  bool more = false;
  std::vector<std::string> ended{};
  ScheduleRun run{};
  std::string warning{};  // For the log of the calling program's node.
};

namespace call {

template <>
struct Row<Declarer> {
  static void fields(auto& f, Declarer& of) {
    f.number(of.kind, 2).text(of.source, kDeclarerBytes).id(of.node);
    f.text(of.node_name, limits::kNameBytes).text(of.host, limits::kNameBytes);
  }
};

template <>
struct Row<Firing> {
  static void fields(auto& f, Firing& of) {
    f.time(of.due).time(of.at);
    f.id(of.id).id(of.node);
  }
};

template <>
struct Row<ScheduleOutcome> {
  static void fields(auto& f, ScheduleOutcome& of) {
    f.id(of.job).number(of.state, static_cast<std::uint64_t>(kLastJobState));
    f.time(of.added).time(of.finished);
  }
};

template <>
struct Row<ScheduleCounts> {
  static void fields(auto& f, ScheduleCounts& of) {
    f.number(of.fired).number(of.caught_up).number(of.skipped).number(of.missed).number(of.refused);
  }
};

// Writes or reads a list of times.
inline void instants(auto& f, std::vector<WallTime>& times, std::size_t most) {
  std::vector<std::uint64_t> micros;
  micros.reserve(times.size());
  for (const auto time : std::exchange(times, {}))
    micros.push_back(static_cast<std::uint64_t>(time.time_since_epoch().count()));
  f.numbers(micros, most, INT64_MAX);
  for (const auto count : micros) times.emplace_back(Micros{count});
}

Bytes to_body(ScheduleAnswer answer);
bool from_body(BytesView body, ScheduleAnswer& answer);  // false: malformed

}  // namespace call
}  // namespace headrace
