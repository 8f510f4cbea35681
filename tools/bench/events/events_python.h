// Events a second between two Python programs, counted at the callback from the first to the last.
//
// Both run tools/bench/events/events_python.py, which the program carries in it, and use the package
// `headrace` as any program does. measure_python_events blocks until all is over, at most kCase.
// Call from a process that has no threads (see Crew).
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "headrace/error.h"
#include "tools/bench/events/events.h"

namespace headrace::bench {

struct PythonEventsOptions {
  EventsOptions events{};  // size, count and pin; the others stay as they are
  // A path, or a name in $PATH. Empty: that of build/venv, which tools/setup makes, if this program
  // lies in that build, else python3.
  std::string interpreter{};
  bool asyncio = false;  // Both programs use headrace.aio, and the subscriber uses `async for`.
  bool view = false;     // The subscriber reads event.view instead of event.payload.
};

struct PythonEventsResult {
  double delivered_per_s = 0;
  std::uint64_t dropped = 0;  // as publish() reported
  std::uint64_t lost = 0;     // did not arrive, for whatever reason
  double publisher_ns = 0;    // of CPU, an event
};

// kInvalid says which option is out of range or measures nothing here.
Result<PythonEventsOptions> checked(PythonEventsOptions options);
// kInternal: an interpreter that does not start or finds no package `headrace`, in its own words.
Result<PythonEventsResult> measure_python_events(const PythonEventsOptions& options,
                                                 const Progress& progress);
nlohmann::json to_json(const PythonEventsOptions& options, const PythonEventsResult& result);

}  // namespace headrace::bench
