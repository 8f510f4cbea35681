#include "core/engine/succession/owed_work.h"

#include <utility>

namespace headrace {

bool OwedWorkRecord::follow(const Situation& situation) {
  return std::exchange(situation_, situation) != situation;
}

// The jobs of an owing host go ahead, so none of the host's earlier jobs may be in the set already.
bool OwedWorkRecord::may_owe() const {
  const NodeId& set = situation_.hosted;
  return where_.last_heir(self_) != set && !where_.find_wait(self_, set);
}

bool OwedWorkRecord::must_declare() const {
  const NodeId& set = situation_.hosted;
  return !set.is_zero() && situation_.owner == set && !is_unwritable_ &&
         !where_.find_owed_work(self_, set);
}

bool OwedWorkRecord::is_owed() const {
  const auto work = where_.find_owed_work(self_, situation_.owner);
  return work ? work->state == OwedWork::State::kOwed : must_declare() && may_owe();
}

// Without the record, this node holds back its adds, and the set gives up waiting with a warning.
void OwedWorkRecord::update(std::vector<std::string> queues, bool is_delivered) {
  using State = OwedWork::State;
  OwedWork work{self_};
  for (OwedWork& one : where_.owed_work()) {
    if (where_.is_retired(one.host) || where_.is_retired(one.set)) {
      static_cast<void>(where_.set_owed_work({one.host}));
    } else if (one.host == self_) {
      work = std::move(one);
    }
  }
  const NodeId &hosted = situation_.hosted, &owner = situation_.owner;
  if (!hosted.is_zero() && work.set != hosted && (owner == hosted || situation_.names_other_owner))
    work = {self_, hosted, owner == hosted && may_owe() ? State::kOwed : State::kDelivered};
  if (work.set.is_zero()) return;
  if (!owner.is_zero() && owner != work.set) work.state = State::kKeptElsewhere;
  if (work.state == State::kOwed && owner.is_zero()) return;
  if (work.state == State::kOwed && is_delivered && queues.empty()) work.state = State::kDelivered;
  work.queues = work.state == State::kOwed ? std::move(queues) : std::vector<std::string>{};
  work.asked_owners.clear();
  for (const AskedOwner& asked : where_.asked_owners()) {
    if (work.state != State::kKeptElsewhere && work.asked_owners.size() < OwedWork::kMostAsked)
      work.asked_owners.push_back(asked.owner);
  }
  is_unwritable_ = !where_.set_owed_work(work);
}

}  // namespace headrace
