// LineHistory: all that the lines of one store have ever held, from the commits that no power cut can take
// back. A value: a copy of a store has a copy of its story.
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
    bool handled = false;  // these two: as its callback knows
    unsigned failures = 0;
  };
  struct Line {
    outbox::Head head;
    std::vector<Row> rows;                           // the first has number 1
    std::map<Serial, unsigned> came;                 // how often, but for its own retries
    std::map<MachineNumber, std::uint64_t> reached;  // of an inbox: in the order of each publisher
  };

  std::deque<Commit> unsure;
  std::map<outbox::LineName, Line> lines;
  std::map<std::pair<NodeId, std::string>, outbox::Number> marks;
  std::set<Serial> taken;  // published here
  Shadow jobs{{}};
};

// What one commit does to lines and marks. Looks into its batch.
struct Changes {
  struct Line {
    std::optional<outbox::Head> head;
    std::vector<BytesView> appended;
    std::map<outbox::Number, std::uint64_t> died;  // with their attempts
    std::vector<outbox::Number> revived;
  };

  explicit Changes(const WriteBatch& batch);

  std::map<outbox::LineName, Line> lines;
  std::map<std::pair<NodeId, std::string>, outbox::Number> marks;
  bool of_jobs = false;
};

}  // namespace headrace::sim
