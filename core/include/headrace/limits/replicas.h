// Limits and timeouts of replica sets. See docs/guides/replication.md.
#pragma once

#include <cstddef>

#include "headrace/time.h"

namespace headrace::limits {

// Each further host slows every commit, and five hosts already survive two failures.
inline constexpr std::size_t kReplicaHosts = 5;

inline constexpr Millis kReplicaHeartbeat{200};
// A primary acts for this long after it sent the last heartbeat that a quorum has answered.
inline constexpr Millis kReplicaLease{2'000};
// A replica grants no vote for this long after its last contact with a primary. The difference to
// the lease allows for clocks that run at different speeds.
inline constexpr Millis kReplicaSilence{2'500};
// A primary steps down if one write to its disk takes this long, or if a quorum stores nothing.
inline constexpr Millis kReplicaDiskHang{10'000};
// A host does not count for the set's safety if a write, an entry or a probe takes this long.
inline constexpr Millis kReplicaLateAfter{5'000};
// An idle primary appends an empty entry this often, to find out whether each disk works.
inline constexpr Millis kReplicaIdleWrite{5'000};
// A primary steps down if a quorum has not reached the set's node for this long.
inline constexpr Millis kReplicaNodeUnreached{15'000};
// The clocks of two hosts agree if they differ by no more than this.
inline constexpr Millis kReplicaClockTolerance{60'000};
// A copy that makes no progress for this long starts again.
inline constexpr Millis kReplicaCopyStall{10'000};

// The most that a primary sends to one backup without an acknowledgement.
inline constexpr std::size_t kReplicaWindowBytes = 16 << 20;
// The log that is kept for an offline backup. A backup that needs more gets a copy instead.
inline constexpr std::size_t kReplicaLogBytes = 256 << 20;

}  // namespace headrace::limits
