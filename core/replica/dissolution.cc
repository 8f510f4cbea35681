#include "core/replica/dissolution.h"

namespace headrace::replica {

// A change of the set fails only while another is in progress, so the next turn tries again.
std::optional<NodeId> Dissolution::advance(const Now& now, Replica& replica) {
  const Config* config = replica.config();
  if (config == nullptr) return {};
  if (stage_ == Stage::kNotBegun && config->phase == Phase::kDissolving) {
    stage_ = Stage::kHandingOver;
    return config->heir;
  }
  if (stage_ == Stage::kFailed && config->phase == Phase::kActive) stage_ = Stage::kNotBegun;
  if (stage_ == Stage::kFailed) static_cast<void>(replica.set_phase(now, Phase::kActive));
  if (stage_ == Stage::kRetired) static_cast<void>(replica.disband(now));
  return {};
}

}  // namespace headrace::replica
