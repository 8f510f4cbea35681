// The exemptions: all cases in which the simulator accepts a result that one of its checks forbids.
//
// Each exemption is a limit that docs/guarantees.md, docs/reference/owners.md or
// docs/reference/status.md states. A check asks for an exemption only when the check would fail,
// and only for work that the limit can affect. A run reports how often it has used each exemption.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace headrace::sim {

enum class Exemption : std::uint8_t {
  kWeakLevel,
  kLostContact,
  kPausedHandler,
  kEarlyStart,
  kForcedMove,
  kOrderAbandoned,
  kLostRefusal,
  kRepeatElsewhere,
  kSilentSuccessor,
  kMergedKeys,
  kScheduleFailover,
  kRestoredBackup,
  kStallSuspended,
  kStallRated,
  kStallHalted,
  kStallBehindRun,
  kStallBehindWorkflow,
  kStallBehindRoot,
  kStallBehindOwner,
};

struct ExemptionText {
  std::string_view name;
  std::string_view sentence;  // As in the manual, which a test checks.
};

// In the order of the enumeration.
inline constexpr auto kExemptions = std::to_array<ExemptionText>({
    {"weak level", "A failure that a write's level does not cover can undo the write."},
    {"lost contact", "A running job can start a second time, and only one result counts."},
    {"paused handler",
     "A handler that is paused or ignores `stopping` can overlap with the next run."},
    {"early start",
     "After a crash, the last jobs of a key can run again in their order if their handler is in "
     "the owner's process."},
    {"forced move",
     "A forced move gives these up for the jobs that are added before all owners know of the "
     "move."},
    {"order abandoned",
     "Whenever a node stops waiting early, the log has the warning `job.order_abandoned`."},
    {"lost refusal",
     "If a refusal is lost with the connection or with a restart of the owner, the repeat can be "
     "stored after later adds"},
    {"repeat at another owner", "A repeat at another owner can create a second job."},
    {"silent successor",
     "If that owner is silent for 20 s, the add is accepted with the warning "
     "`job.duplicates_possible`."},
    {"merged keys",
     "If two owners each had a job with the same key, one of these jobs keeps the key."},
    {"schedule failover", "Both sides can fire a schedule that has `failover`."},
    {"restored backup", "Events published since the backup and not yet delivered are lost too."},
    {"no stall: suspension", "An operator has suspended the work."},
    {"no stall: rate", "You have stated a time for the work, such as a delay, a `rate`"},
    {"no stall: halted queue",
     "A queue whose jobs must move to another owner has troubles of its own."},
    {"no stall: run",
     "A running job of any topic holds the slot, order or limit that the work needs"},
    {"no stall: workflow with a key",
     "A workflow that keeps its ordering key counts as such a job."},
    {"no stall: part that awaits its root", "So is the root of a workflow whose parts"},
    {"no stall: other owner",
     "An owner that waits for earlier jobs at another owner learns only from that owner whether "
     "those jobs fail."},
});

}  // namespace headrace::sim
