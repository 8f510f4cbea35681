// LineHistory: every entry that the durable queues of one store have ever held, according to the
// commits that a power loss cannot undo. It is a plain value, which is copied with a store's
// backup.
#pragma once

#include <deque>

#include "core/outbox/messages.h"
#include "core/turn/turn.h"
#include "tools/sim/checks/shadow.h"
#include "tools/sim/workloads/durable_plan.h"

namespace headrace::sim {

struct LineHistory {
  struct Row {
    Serial event = 0;
    bool dead = false;
    bool handled = false;  // This field and the next are what the callback has seen.
    unsigned failures = 0;
  };
  struct Line {
    outbox::Head head;
    std::vector<Row> rows;                           // The first row has the number 1.
    std::map<Serial, unsigned> came;                 // Arrivals of each event, without retries.
    std::map<MachineNumber, std::uint64_t> reached;  // An inbox's position for each publisher.
  };

  std::deque<Commit> unsure;
  std::map<outbox::LineName, Line> lines;
  std::map<std::pair<NodeId, std::string>, outbox::Number> marks;
  std::set<Serial> taken;                 // The events that were published at this store.
  std::map<outbox::Number, Serial> kept;  // The events that wait for a matching registration.
  std::set<Serial> ever_kept;
  Shadow jobs{{}};
};

// What one commit does to durable queues and marks. The views point into the batch.
struct Changes {
  struct Line {
    std::optional<outbox::Head> head;
    std::vector<BytesView> appended;
    std::map<outbox::Number, std::uint64_t> died;  // The number of attempts of each.
    std::vector<outbox::Number> revived;
  };

  explicit Changes(const WriteBatch& batch);

  std::map<outbox::LineName, Line> lines;
  std::map<std::pair<NodeId, std::string>, outbox::Number> marks;
  std::map<outbox::Number, BytesView> kept;  // Unmatched events that are written.
  std::vector<outbox::Number> released;      // Unmatched events that are erased.
  bool of_jobs = false;
};

}  // namespace headrace::sim
