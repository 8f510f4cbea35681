// Lag: measures in time how far one member is behind the primary's log.
//
// It marks the end of the log, waits until the member has stored that mark, and sets the next mark.
#pragma once

#include <algorithm>

#include "core/replica/members.h"

namespace headrace::replica {

class Lag final {
 public:
  // Call it in each turn.
  void follow(MonoTime now, Index stored, Index last) {
    if (stored >= last) {
      *this = {};
    } else if (stored >= mark_) {
      previous_ = waited(now);
      mark_ = last;
      marked_at_ = stalled_since_ = now;
    }
  }
  // The member has stored something, which may be only a part of an entry or of a copy.
  void on_progress(MonoTime now) {
    if (stalled_since_ != kNever) stalled_since_ = now;
  }

  Nanos at(MonoTime now) const { return std::max(previous_, waited(now)); }
  MonoTime stalled_since() const { return stalled_since_; }  // kNever while the member has all.

 private:
  Nanos waited(MonoTime now) const { return marked_at_ == kNever ? Nanos{} : now - marked_at_; }

  Index mark_ = 0;
  MonoTime marked_at_ = kNever, stalled_since_ = kNever;
  Nanos previous_{};  // How long the previous mark took.
};

}  // namespace headrace::replica
