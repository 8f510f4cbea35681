#include "headrace/job.h"

#include <array>

#include "core/base/utf8.h"
#include "core/base/words.h"

namespace headrace {
namespace {

constexpr std::array<std::string_view, 10> kStates = {
    "UNKNOWN", "QUEUED", "DELAYED", "ACTIVE", "SUCCEEDED", "STOPPED", "GIVEN_UP", "ERROR", "DROPPED", "EXPIRED"};
constexpr std::array<std::string_view, 3> kLevels = {"disk", "os", "memory"};

}  // namespace

std::string_view to_string(JobState state) {
  const auto number = static_cast<std::size_t>(state);
  return number < kStates.size() ? kStates[number] : kStates[0];
}

Result<JobState> parse_job_state(std::string_view text) {
  for (std::size_t i = 1; i < kStates.size(); ++i) {
    if (plain_name(kStates[i]) == plain_name(text)) return static_cast<JobState>(i);
  }
  return fail(Code::kInvalid, "invalid job state '" + std::string(text.substr(0, 80)) +
                                  "': use QUEUED, DELAYED, ACTIVE, SUCCEEDED, STOPPED, GIVEN_UP, "
                                  "ERROR, DROPPED or EXPIRED");
}

std::string_view to_string(DeliveryOutcome outcome) {
  constexpr std::array<std::string_view, 9> kOutcomes = {
      "active", "succeeded", "failed", "cancelled", "returned", "rerouted", "lost", "crashed", "stopped"};
  const auto number = static_cast<std::size_t>(outcome);
  return number < kOutcomes.size() ? kOutcomes[number] : "unknown";
}

std::string_view to_string(Level level) { return kLevels.at(static_cast<std::size_t>(level)); }

Result<Level> parse_level(std::string_view text) {
  for (std::size_t i = 0; i < kLevels.size(); ++i) {
    if (kLevels[i] == text) return static_cast<Level>(i);
  }
  return fail(Code::kInvalid,
              "invalid durability level '" + std::string(text.substr(0, 80)) + "': use disk, os or memory");
}

Result<UniqueUntil> parse_unique_until(std::string_view text) {
  if (plain_name(text) == "done") return UniqueUntil::kDone;
  if (plain_name(text) == "started") return UniqueUntil::kStarted;
  return fail(Code::kInvalid, "unique_until must be 'done' or 'started', not " + shown(text));
}

}  // namespace headrace
