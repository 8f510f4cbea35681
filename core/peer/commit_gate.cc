#include "core/peer/commit_gate.h"

#include <iterator>
#include <utility>

namespace headrace {

void CommitGate::add(Action&& action, After after) {
  if (!opening_.met(reached_)) after.join(opening_);
  if (after.met(reached_)) {
    free_.push_back(std::move(action));
  } else {
    waiting_.add(after, std::move(action));
  }
}

void CommitGate::forget_mail(const NodeId& node) {
  waiting_.erase_if([&](const Action& action) {
    const auto* send = std::get_if<Send>(&action);
    return send != nullptr && send->to == node;
  });
}

void CommitGate::release(std::vector<Action>& out) {
  waiting_.pass(reached_, [&](Action&& action) { out.push_back(std::move(action)); });
  out.insert(out.end(), std::make_move_iterator(free_.begin()), std::make_move_iterator(free_.end()));
  free_.clear();
}

std::vector<AnswerCall> CommitGate::abandon(const Error& why) {
  std::vector<AnswerCall> answers;
  waiting_.drain([&](Action action) {
    auto* call = unbox_if<AnswerCall>(action);
    if (call == nullptr) return;
    const auto* added = call->answer ? std::get_if<Added>(&*call->answer) : nullptr;
    if (added != nullptr) call->unsure = added->ids;
    const bool changed = call->answer && call->changes;
    call->answer = added != nullptr ? fail(unknown_outcome(added->ids, why.message))
                   : changed        ? fail(unknown_change(why.message))
                                    : fail(why);
    answers.push_back(std::move(*call));
  });
  for (auto& action : std::exchange(free_, {})) {  // waits for nothing: it stands as it is
    if (auto* call = unbox_if<AnswerCall>(action)) answers.push_back(std::move(*call));
  }
  return answers;
}

}  // namespace headrace
