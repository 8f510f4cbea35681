// The status of a cluster: its troubles, hosts, replica sets, queues, schedules and durable events.
//
// assess() is a pure function of a survey. docs/reference/status.md lists the troubles. Texts
// contain users' names and errors as they are, so a printer must escape them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "nodes/daemon/status/status_survey.h"

namespace headrace::status {

// The numbers are the exit codes of `headrace status`.
enum class Severity : std::uint8_t { kOk = 0, kWarning = 1, kCritical = 2 };

std::string_view to_string(Severity severity);  // "ok", "warning" or "critical".

struct Remedy {
  std::string purpose;  // For example "If it is gone for good".
  std::string command;  // A line for a POSIX shell.
};

struct Trouble {
  std::string code;  // For example "owner.offline". A released code keeps its meaning.
  Severity severity = Severity::kWarning;
  std::string subject;  // The name of a node, queue, schedule or destination. The code tells which.
  std::string message;  // Full sentences.
  std::vector<Remedy> remedies;
};

// An empty value in the next three types means that the value is not known.
struct HostStatus {
  std::string name{};
  std::optional<NodeId> id{};  // The host's daemon. Empty if only its workers are members.
  std::string state{};  // "up", "silent", "duplicate", "dead", "left", "offline" or "revoked".
  std::optional<Micros> since{};
  std::string version{};
  bool has_store = false, draining = false;
  std::optional<call::NodeReport::Disk> disk{};
  bool backup_known = false;  // If set, an empty `last_backup` means that no backup was made.
  std::optional<Micros> last_backup{};
  bool workers_known = true;  // If not set, the next four counts may be too low.
  std::uint64_t workers = 0, paused_workers = 0, running = 0, slots = 0;
  std::optional<std::uint64_t> owns{};  // Unfinished jobs.
  bool last_known = false;              // `owns` and `last_backup` are from an earlier report.
  std::optional<Micros> clock_skew{};
  std::uint64_t leaves = 0;  // The host's live leaves, whether or not they consume jobs.
  std::uint64_t async_running = 0, async_slots = 0;  // These are parts of `running` and `slots`.
};

struct QueueStatus {
  std::string name{};
  JobFigures figures{};           // The sum over the owners that answered.
  std::uint64_t unreachable = 0;  // The last known unfinished jobs at the other owners.
  std::string home{};
  bool home_offline = false, suspended = false, draining = false;
  std::uint64_t waiting_parents = 0;  // The DELAYED jobs that wait for their parts.

  bool idle() const;
};

struct ReplicaSetStatus {
  ReplicaSetInfo info{};
  std::optional<std::uint64_t> owns{};  // Unfinished jobs. Empty if the number is not known.
  bool last_known = false;              // `owns` is from an earlier report.
};

struct ScheduleTotals {
  std::uint64_t total = 0, troubled = 0, suspended = 0;
  std::uint64_t failed_last = 0;  // Not suspended and in no trouble, but the last job has failed.
};

// The jobs that wait for their parts, at the owners that answered.
struct WorkflowTotals {
  struct Parent {
    std::string owner{};
    call::WorkflowReport::Parent job{};
  };
  std::uint64_t waiting = 0, stuck = 0;
  std::vector<Parent> parents{};  // The oldest ones of each owner.
};

struct Status {
  std::string cluster{};
  std::string asked{};  // The name of the node that was asked.
  WallTime time{};
  Severity severity = Severity::kOk;
  std::vector<Trouble> troubles{};    // The critical ones come first.
  std::vector<Trouble> notes{};       // Worth knowing, but no trouble. Their severity is kOk.
  std::vector<HostStatus> hosts{};    // Sorted by name.
  std::vector<QueueStatus> queues{};  // Sorted by name.
  std::vector<ReplicaSetStatus> replica_sets{};
  std::optional<ScheduleTotals> schedules{};
  WorkflowTotals workflows{};
  std::uint64_t durable_pending = 0, durable_dead = 0;
  std::uint64_t dead_outbox_rows = 0;  // In the tables that have a running relay.
  bool durable_known = true;           // If not set, the counts of events lack an owner.
};

struct Criteria {
  // Jobs and durable events that cannot proceed are a trouble once they have waited this long.
  Millis max_wait{60'000};
  std::optional<Millis> max_backup_age{};  // If empty, an old backup is no trouble.
  std::string node{};  // If not empty, the remedies that any node can serve get this --node.
  // The revocations that the caller's machine has. Each member should have them too.
  trust::SecurityReport revocations{};
};

Status assess(const Survey& survey, const Criteria& criteria);

// Whether the disk is full or nearly full.
bool is_low(const call::NodeReport::Disk& disk);

}  // namespace headrace::status
