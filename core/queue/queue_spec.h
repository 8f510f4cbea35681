// QueueSpec: the options of a queue, parsed from a file, a command line or a program.
// docs/reference/queues.md lists them. A value for any thread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/timers/leases.h"
#include "core/selector/selector.h"
#include "headrace/job.h"
#include "headrace/topic.h"

namespace headrace::job {

inline constexpr std::string_view kDefaultQueue = "default";
// A node with this tag takes jobs only from the queues that the value lists, separated by commas.
inline constexpr std::string_view kQueuesTag = "headrace.queues";
inline constexpr std::uint64_t kNoLimit = UINT64_MAX;
using timers::kLease;
// How long a job may keep a slot idle while it waits for its queue's rate.
inline constexpr Millis kLongestStartWait{100};

enum class QueueType : std::uint8_t { kUnordered, kOrdered, kRoundRobin, kKeyed };
std::string_view type_name(QueueType type);

struct QueueSpec {
  std::string name{kDefaultQueue};
  ParamSet given{};

  // The options that decide where a job waits, and behind which other jobs.
  struct Shape {
    std::vector<TopicPattern> topics{};
    std::uint64_t rank = 0;
    QueueType type = QueueType::kUnordered;
    std::uint64_t per_key = 0;  // 0 means one at a time, in order across retries and failover.
    bool operator==(const Shape&) const = default;
  } shape{};
  bool cluster = false;  // The scope is `cluster`, so only the queue's home dispatches.

  std::uint64_t parallel = kNoLimit;  // The most jobs at one node.
  double core_share = 0;              // If not 0, replaces `parallel` by a share of the cores.
  std::uint64_t concurrency = kNoLimit;
  std::uint64_t hwm = kNoLimit, lwm = kNoLimit;
  Nanos interval{};  // The time between two starts under the queue's rate.
  std::uint64_t weight = 1;
  Selector nodes{};
  bool prefer_adder = false;

  std::uint64_t priority = 4;
  Millis aging = std::chrono::minutes{1};
  std::uint64_t max_attempts = 10, max_crashes = 3;
  Millis backoff{1000}, max_backoff{600'000};
  Millis lease = kLease;
  Millis time_limit{}, soft_time_limit{};  // 0 means no limit.

  Millis target_wait{};  // `status` reports a job that has been due for longer. 0 means no target.
  std::uint64_t max_length = kNoLimit;
  bool drop_oldest = false;
  std::optional<Millis> keep{}, keep_failed{};  // If unset, each owner's default applies.
  std::optional<std::uint64_t> keep_count{}, keep_failed_count{};
  bool suspended = false, draining = false;

  // How many jobs of this queue a node with these tags and cores may hold.
  std::uint64_t places_at(const std::map<std::string, std::string>& tags, unsigned cores) const;
  bool admits(const std::map<std::string, std::string>& tags) const;        // By `nodes`.
  bool is_served_by(const std::map<std::string, std::string>& tags) const;  // By kQueuesTag.
};

// These three fail with kInvalid, and name the value and the rule.
Result<void> check_queue_name(std::string_view name);
// Returns the first error but applies the other options.
Result<void> read_options(QueueSpec& queue, const ParamSet& options);
// Returns `options` with `changes` applied. A nil value removes an option.
Result<ParamSet> change_options(std::string_view queue, ParamSet options, const ParamSet& changes);

std::vector<std::string> queue_option_names();

}  // namespace headrace::job
