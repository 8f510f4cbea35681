// RevocationKeeper: applies the revocations that a node has learned of. It cuts the revoked keys
// off, saves the set, and tells whether the node's own credential is among them.
//
// Owned by the Loop and called by its thread. Saving blocks on the disk, so that the node's answers
// stay true after a crash. On a node without a credential, the methods do nothing.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "nodes/runtime/setup.h"

namespace headrace::runtime {

class RevocationKeeper final {
 public:
  // `setup` and `transport` must outlive the keeper.
  RevocationKeeper(const Setup& setup, transport::Transport& transport, Log note);

  // Adds a revocation that has not come through the Peer. Returns whether it is valid and new.
  bool add(BytesView revocation);
  // Call this when the set may have grown. Appends the clients that were cut off to `gone`.
  void apply(std::vector<Bytes>& gone);
  // Saves the set unless it is saved already. Returns the cause of a failure, or an empty text.
  std::string save();
  // The error of a node whose own credential has been revoked.
  std::optional<Error> own_revocation() const;

 private:
  const Setup& setup_;
  trust::Revocations* const revocations_ = setup_.protection.revocations.get();
  transport::Transport& transport_;
  const Log note_;
  std::size_t applied_ = revocations_ != nullptr ? revocations_->size() : 0;
  std::size_t saved_ = 0;
};

}  // namespace headrace::runtime
