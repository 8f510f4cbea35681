// Two Python processes that run one program, and use the package `headrace` as any other does:
//
//   python -c PROGRAM FIRST ARGUMENTS... | python -c PROGRAM SECOND ARGUMENTS...
//
// The second writes lines of JSON: how far it is, and last an object with the figures.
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
  const char* what;     // is counted,
  std::uint64_t count;  // up to this
};

// That of build/venv, which tools/setup makes, if this program lies in that build, else python3.
std::string usual_interpreter();
// kInternal: an interpreter that does not start or finds no package `headrace`, in its own words.
Result<nlohmann::json> run_pair(const PythonPair& pair, const Progress& progress);

}  // namespace headrace::bench
