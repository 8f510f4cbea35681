// The schedules that this node's program or file has declared, for as long as the node runs.
#include "core/base/random_id.h"
#include "core/peer/peer.h"

namespace headrace {

// Once a turn, at every node.
void Peer::follow_declarations(const Now& now) {
  for (const auto& [name, node] : declared_.take_clashes()) {
    const auto* member = membership_.find(node);
    turn_.note("schedule " + name + " is also defined by a different program, at node " +
               (member != nullptr ? member->about().name : node.hex()) +
               ". The two share one schedule, so each gets only some of the runs. Give one of them "
               "another name (in Python with name=), unless they are two versions of one program");
  }
  auto question = redeclarer_.take_question(now.mono);
  if (!question || closing_ || retired_) return;
  at(now);
  ask_own(std::move(*question), [this](const Answer& body) {
    ScheduleAnswer answer;
    if (closing_ || !call::from_body(std::get<Bytes>(body), answer)) return;
    for (auto& change : redeclarer_.on_answer(turn_.mono, answer)) {
      change.call.change = random_id<wire::ChangeId>(random_);
      ask_own(std::move(change.call), [this, note = std::move(change.note)](const Answer&) {
        if (!note.empty()) turn_.note(note);
      });
    }
  });
}

}  // namespace headrace
