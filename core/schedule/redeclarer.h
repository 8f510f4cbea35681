// Redeclarer: keeps the declarations of this node's program or file in force while the node runs.
//
// The last declaration wins a schedule's record, even if its process ends a moment later. So each
// node that declares schedules regularly asks a store for the records that are outdated (see
// Declared::is_outdated()), and declares or prunes them again. Asking covers every way in which a
// record gets outdated: a restart, a lost race, a partition, a process too brief to be noticed.
//
// Owned by ScheduleDeclarations (core/peer), which makes the calls. One thread.
#pragma once

#include "core/schedule/declared.h"

namespace headrace::schedule {

class Redeclarer final {
 public:
  struct Change {
    call::ChangeSchedule call;  // still needs its id
    std::string note{};         // for the log, once the call has succeeded
  };

  // `declared` must outlive this.
  Redeclarer(NodeId self, const Declared& declared) : self_(self), declared_(declared) {}

  // The question to ask now, if one is due.
  std::optional<call::ViewSchedules> take_question(MonoTime now);
  std::vector<Change> on_answer(MonoTime now, const ScheduleAnswer& answer);
  MonoTime next_timer() const;

 private:
  const NodeId self_;
  const Declared& declared_;
  MonoTime ask_at_{};
  std::string after_;  // the last name of the previous page
  // Since when a record has looked outdated, by the hashes of its name and its definition.
  std::map<std::pair<std::uint64_t, std::uint64_t>, MonoTime> suspects_;
};

}  // namespace headrace::schedule
