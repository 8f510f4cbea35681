// What an owner says about its waiting parents. It is a part of the ProgressReport.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/call/fields.h"
#include "headrace/limits/fields.h"

namespace headrace::call {

struct WorkflowReport {
  static constexpr std::size_t kListedParents = 20;  // The length of `oldest` and of `stuck`.

  struct InQueue {
    std::string name{};
    std::uint64_t parents = 0;

    void fields(auto& f) { f.text(name, limits::kQueueNameBytes).number(parents); }
  };
  struct Parent {
    JobId id{};  // Zero, with an empty topic, if the job's record is damaged.
    std::string topic{};
    std::uint32_t parts = 0, unfinished = 0, unsuccessful = 0;
    std::uint32_t lost = 0;  // The unfinished parts that no owner has.

    void fields(auto& f) {
      f.id(id).text(topic, limits::kTopicBytes);
      f.number(parts).number(unfinished).number(unsuccessful).number(lost);
    }
  };

  std::vector<InQueue> queues{};  // Only the queues that have waiting parents.
  std::vector<Parent> oldest{};
  std::uint64_t stuck_count = 0;  // The parents that can never finish.
  std::vector<Parent> stuck{};

  bool empty() const { return queues.empty() && oldest.empty(); }
  void fields(auto& f) {
    f.list(queues, limits::kValueElements).list(oldest, kListedParents);
    f.number(stuck_count).list(stuck, kListedParents);
  }
};

}  // namespace headrace::call
