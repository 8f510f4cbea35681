// The one output rule: an action leaves when the commits that it depends on have reached their levels.
//
// Owned by Peer. Nothing is held up by what waits for more, so whoever sends what must arrive in order
// sends it when its turn has come (Turn::when), and never two parts of one thing with two dependencies.
#pragma once

#include <vector>

#include "core/router/call_actions.h"
#include "core/turn/after_queue.h"
#include "core/turn/turn.h"

namespace headrace {

class CommitGate final {
 public:
  void add(Action&& action, After after);
  // The highest commits of each level; they only grow.
  void reach(const After& commits) { reached_.join(commits); }
  const After& reached() const { return reached_; }
  // Nothing leaves before this commit is synced, whatever it waits for. For the first one of a node with a store: what
  // was found may never have been synced, and numbers given after it must not be given again.
  void hold_until_synced(CommitNumber commit) { opening_.synced = commit; }
  bool is_open() const { return opening_.met(reached_); }
  // `node` is another process from now on, or gone: what waits was meant for the one before.
  void forget_mail(const NodeId& node);
  // Moves what may leave to the end of `out`.
  void release(std::vector<Action>& out);
  // The store has failed: the answers to calls that wait for it, turned into what is known of them. Empties the gate.
  std::vector<AnswerCall> abandon(const Error& why);

 private:
  After reached_;
  After opening_;
  AfterQueue<Action> waiting_;
  std::vector<Action> free_;  // behind what was held up until now
};

}  // namespace headrace
