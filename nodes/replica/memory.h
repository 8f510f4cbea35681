// Memory: the last committed Config that a host has seen, and the file that keeps it. With that
// Config, the host goes on using its set while its replica is closed, lost or damaged.
//
// Only the host's loop calls it, and only the constructor blocks.
#pragma once

#include <optional>

#include "nodes/replica/directory.h"
#include "nodes/replica/shared.h"

namespace headrace::hosting {

class Memory final {
 public:
  explicit Memory(Shared& shared);

  const std::optional<replica::Config>& config() const { return config_; }
  // The set, while it is active.
  const std::optional<HostedSet>& hosted() const { return hosted_; }

  // Call it in each turn, with the Replica's Config if there is one.
  void follow(MonoTime now, const replica::Config* config);
  // The set's node has retired, so the host stops using the set.
  void retire();
  // Forgets the Config. The task that removes the replica deletes the file.
  void clear();

 private:
  void take(std::optional<replica::Config> config);

  Shared& shared_;
  const Directory directory_;
  std::optional<replica::Config> config_;
  std::optional<HostedSet> hosted_;
  bool retired_ = false;
  bool has_failed_ = false;
  MonoTime save_at_ = kNever;
};

}  // namespace headrace::hosting
