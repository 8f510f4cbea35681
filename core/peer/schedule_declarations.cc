#include "core/peer/schedule_declarations.h"

#include "core/base/random_id.h"

namespace headrace {

void ScheduleDeclarations::end_turn(bool may_ask) {
  for (const auto& [name, node] : node_.declared.take_clashes()) {
    const auto* member = node_.membership.find(node);
    node_.turn.note(
        LogCode::warning("schedule.defined_twice"),
        "schedule " + name +
            " is also defined by a program of the same name with other code or another path, at "
            "node " +
            (member != nullptr ? member->about().name : node.hex()) +
            ". The two share one schedule, so each gets only some of the runs. Give one of them "
            "another name (in Python with name=), unless they are two versions of one program");
  }
  auto question = redeclarer_.take_question(node_.turn.mono);
  if (!question || !may_ask) return;
  router_.ask_own(std::move(*question), [this](const Answer& body) {
    ScheduleAnswer answer;
    if (node_.closing || !call::from_body(std::get<Bytes>(body), answer)) return;
    for (auto& change : redeclarer_.on_answer(node_.turn.mono, answer)) {
      change.call.change = random_id<wire::ChangeId>(node_.random);
      router_.ask_own(std::move(change.call), [this, note = std::move(change.note)](const Answer&) {
        if (!note.empty()) node_.turn.note(LogCode::warning("schedule.redefined"), note);
      });
    }
  });
}

}  // namespace headrace
