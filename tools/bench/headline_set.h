// The headline set of `headrace bench all`: what is measured, and which figures are compared.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "headrace/error.h"
#include "tools/bench/lan/lan_switch.h"

namespace headrace::bench {

struct LanSetup {
  LinkShape link{};
  std::uint64_t slow_round_trip_us = 5'000;  // For the group "worker".
};

struct HeadlineSetup {
  std::uint64_t shrink = 1;  // Divides the size of every measurement.
  std::string interpreter{};
  std::filesystem::path directory{"/var/tmp"};
  std::optional<LanSetup> lan{};  // Measure the set of lan/lan_set.h instead.
};

// Software that a measurement needs, and that may be missing.
struct HeadlineNeed {
  std::string name;   // As HeadlineMeasurement::need refers to it.
  std::string title;  // The display name.
  // Returns the installed version. An error says what to install.
  std::function<Result<std::string>()> version;
};

struct HeadlineMeasurement {
  std::string name;
  std::function<Result<double>()> measure;  // Call it from a process that has no threads.
  std::string need{};
  // On a LAN: reports what the switch has counted in the latest measure().
  std::function<nlohmann::json()> traffic{};
};

enum class HeadlineUnit : std::uint8_t { kPerSecond, kMicroseconds, kMegabitsPerSecond };

// What a figure of Headrace is compared with.
struct HeadlineBaseline {
  std::string title;
  std::vector<std::string> measurements;  // The baseline is the sum of these figures and `fixed`.
  bool peer = false;                      // The baseline is another system.
  double fixed = 0;
};

struct HeadlineRow {
  std::string group;
  std::string name;
  std::string title;
  std::string measurement;  // Headrace's figure.
  HeadlineBaseline baseline;
  HeadlineUnit unit = HeadlineUnit::kPerSecond;
};

std::vector<HeadlineNeed> headline_needs(const HeadlineSetup& setup);
// In the order of a round, in which the two sides of a row are close to each other.
std::vector<HeadlineMeasurement> headline_measurements(const HeadlineSetup& setup);
std::vector<HeadlineRow> headline_rows();
// Besides its own group, a row about events of 100 bytes or round trips is in the group "small".
bool is_in_group(const HeadlineRow& row, const std::string& group);

}  // namespace headrace::bench
