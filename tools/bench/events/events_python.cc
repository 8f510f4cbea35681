#include "tools/bench/events/events_python.h"

#include <nlohmann/json.hpp>

#include "tools/bench/events_python_program.h"
#include "tools/bench/python_pair.h"

namespace headrace::bench {

Result<PythonEventsOptions> checked(PythonEventsOptions options) {
  const auto& [events, interpreter, asyncio, view] = options;
  if (events.subscribers != 1 || events.topics != 1 || events.registrations != 0 ||
      events.params || !events.where.empty() || events.secure || events.tcp) {
    return fail(Code::kInvalid, "with --python there are --size, --count and --pin only");
  }
  auto good = checked(events);
  if (!good) return fail(good.error());
  return PythonEventsOptions{*good, interpreter.empty() ? usual_interpreter() : interpreter, asyncio,
                             view};
}

Result<PythonEventsResult> measure_python_events(const PythonEventsOptions& given,
                                                 const Progress& progress) {
  const auto options = checked(given);
  if (!options) return fail(options.error());
  const auto& events = options->events;
  const PythonPair pair{options->interpreter, events_python::kProgram, {"publisher", "subscriber"},
                        {std::to_string(events.size), std::to_string(events.count),
                         options->asyncio ? "asyncio" : "threads", options->view ? "view" : "payload"},
                        events.pin, "events", events.count};
  return run_pair(pair, progress).map([](const nlohmann::json& report) {
    return PythonEventsResult{report.at("delivered_per_s"), report.at("dropped"), report.at("lost"),
                              report.at("publisher_ns")};
  });
}

nlohmann::json to_json(const PythonEventsOptions& options, const PythonEventsResult& result) {
  return {{"size", options.events.size},
          {"count", options.events.count},
          {"pin", options.events.pin},
          {"python", options.interpreter},
          {"asyncio", options.asyncio},
          {"view", options.view},
          {"delivered_per_s", result.delivered_per_s},
          {"dropped", result.dropped},
          {"lost", result.lost},
          {"publisher_ns", result.publisher_ns}};
}

}  // namespace headrace::bench
