// What the views of a set's hosts say about failures: how many hosts may fail, and from which host
// a set without a quorum is recovered. The commands and the simulator share these pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/replica/members.h"

namespace headrace::replica {

// Whether the host's disk or its replica has fallen behind by limits::kReplicaLateAfter.
bool is_late(const call::ReplicaView::Host& host);
// Whether a quorum can rely on this host: it votes, answers, has room, is intact and is not late.
bool is_dependable(const call::ReplicaView::Host& host);

// The names of the hosts in touch with the primary whose probes `host` does not answer.
std::vector<std::string> unreached_by(const call::ReplicaView& primary,
                                      const call::ReplicaView::Host& host);

// How many hosts may fail, whichever they are, according to the view of a primary. The rest must
// include a quorum of dependable hosts that all reach each other, and one with a correct clock.
unsigned survivable_losses(const call::ReplicaView& primary);

// Whether the host is still opening its replica, and so knows nothing of its log.
bool is_opening(const call::ReplicaView& view);
// Whether the host has opened its replica, which therefore has a log.
bool is_intact(const call::ReplicaView& view);
// The trouble of a host whose replica may be out of date. The host stores this text.
inline constexpr const char* kCopiedReplica = "it has been copied or restored";
inline bool says_copied(std::string_view trouble) {
  return trouble.find(kCopiedReplica) != trouble.npos;
}
// Whether the host, which is no primary, has found damage in a replica that still opens.
bool has_found_damage(const call::ReplicaView& view);
// Returns the intact view with the most recent log, or null. All views must be of one generation.
// That log holds every acknowledged entry of the others. Among equal logs, one without damage wins.
const call::ReplicaView* most_recent_log(const std::vector<const call::ReplicaView*>& survivors);

}  // namespace headrace::replica
