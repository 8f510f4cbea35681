#include "core/peer/loopback_warning.h"

#include "core/context/contacts.h"

namespace headrace {

void LoopbackWarning::on_met(Turn& turn, const wire::Description& self,
                             const wire::Description& member) {
  if (warned_ || !listens_only_on_loopback(self)) return;
  if (member.loopback == 0 || member.loopback == first_machine_) return;
  const auto named = member.name + " at " + member.control_endpoint;
  if (first_machine_ == 0) {
    first_machine_ = member.loopback;
    first_member_ = named;
    return;
  }
  warned_ = true;
  turn.note(LogCode::warning("network.loopback_only"),
            "this node listens only on loopback, but its cluster spans several machines (" +
                first_member_ + ", " + named +
                "); nodes on other machines cannot send it jobs, events or answers; start it with "
                "--lan (Python: lan=True)");
}

}  // namespace headrace
