// How soon all nodes of a mesh know what one of them registers, and that it does so no more: from
// Node::on() or unregister() until every other node would send its events accordingly. A node
// registers when nothing else is told, and unregisters at once when all know, so that the second
// news has to wait its turn behind the first.
//
// A Spread lies in Shared memory, and all nodes call take_turns() at about the same time, each from
// a process of its own. It blocks until all are through.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <nlohmann/json_fwd.hpp>

#include "headrace/error.h"
#include "headrace/node.h"

namespace headrace::bench {

inline constexpr std::size_t kSpreadTries = 10;

struct Spread {
  struct Change {
    std::atomic<std::int64_t> made_ns{0}, known_ns{0};
    std::atomic<std::uint32_t> know{0};  // of the other nodes
  };
  std::array<Change, kSpreadTries> registered{}, unregistered{};
};

struct SpreadTime {
  double p50_ms = 0, most_ms = 0;  // until the last node knew
};

// `place`: of the node, 0 to nodes - 1. kTimeout if somebody hears of nothing.
Result<void> take_turns(Spread& spread, Node& node, std::size_t place, std::size_t nodes);
SpreadTime time_of(const std::array<Spread::Change, kSpreadTries>& changes);
nlohmann::json to_json(const SpreadTime& time);

}  // namespace headrace::bench
