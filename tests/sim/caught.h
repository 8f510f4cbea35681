// Shows that a check of the simulator can fail.
#pragma once

#include <sys/wait.h>
#include <unistd.h>

#include <catch2/catch.hpp>
#include <csignal>

#include "tools/sim/world.h"

namespace headrace::sim {

// True if the check finds the planted mistake in one of as many seeds as CI runs.
// With some seeds, the node's own checks abort first. Each seed therefore runs in a child process.
inline bool caught(const Scenario& scenario, Plant plant, Check check) {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    const pid_t child = ::fork();
    REQUIRE(child >= 0);
    if (child == 0) {
      std::signal(SIGABRT, [](int) { ::_exit(2); });
      const auto report = World(scenario, seed, plant, nullptr).run();
      ::_exit(report.broken.at(static_cast<std::size_t>(check)).empty() ? 1 : 0);
    }
    int status = 0;
    REQUIRE(::waitpid(child, &status, 0) == child);
    if (status == 0) return true;
  }
  return false;
}

inline bool caught(std::string_view scenario, Plant plant, Check check) {
  return caught(*find_scenario(scenario), plant, check);
}

}  // namespace headrace::sim
