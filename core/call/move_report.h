// What a store has yet to move to the node that keeps its jobs, such as a replica set.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/call/fields.h"
#include "headrace/limits/fields.h"

namespace headrace::call {

struct MoveReport {
  static constexpr std::size_t kMostLines = 64;

  NodeId to{};  // Zero if the store keeps its own jobs.
  // The jobs, durable events, unique keys, schedules and queues that are on their way.
  std::uint64_t moving = 0;
  std::string awaited{};  // What the move is busy with, or why it is stalled.
  // What stays on this disk for now, each with the reason or a remedy.
  std::vector<std::string> stays{};
  std::string named_owner{};   // The store's option `owner`, if that is a name or an ID.
  std::uint64_t id_pages = 0;  // Grows while the IDs of a long history move.

  void fields(auto& f) {
    f.id(to).number(moving).text(awaited, limits::kErrorBytes);
    f.texts(stays, kMostLines, limits::kErrorBytes).text(named_owner, limits::kNameBytes);
    f.number(id_pages);
  }
};

}  // namespace headrace::call
