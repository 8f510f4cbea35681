// Runs one program in two Python processes, which use the package `headrace` as applications do:
//
//   python -c PROGRAM FIRST ARGUMENTS... | python -c PROGRAM SECOND ARGUMENTS...
//
// The second process writes lines of JSON: its progress, and finally an object with the results.
#pragma once

#include <array>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "tools/bench/events/events.h"

namespace headrace::bench {

struct PythonPair {
  std::string interpreter;
  const char* program;
  std::array<const char*, 2> roles;
  std::vector<std::string> arguments;
  bool pin;
  const char* what;     // The label of the progress bar.
  std::uint64_t count;  // The progress at completion.
  Machines machines{};  // Each role runs on the machine with its number.
  Crew::Role first{};   // Replaces the first Python process, and writes to standard output too.
};

// The Python of build/venv (see tools/setup) if this program is in that build, or else python3.
std::string usual_interpreter();
// kInternal, with the interpreter's message, if it does not start or lacks the package `headrace`.
Result<nlohmann::json> run_pair(const PythonPair& pair, const Progress& progress);

}  // namespace headrace::bench
