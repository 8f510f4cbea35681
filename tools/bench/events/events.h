// How many events a second get from one node to others: a publisher and its subscribers, each a
// process of its own, counted at the receivers from the first to the last.
//
// measure_events blocks until all is over, at most kCase. Call from a process that has no threads
// (see Crew). A subscriber to which nothing comes for two seconds after the last publish stops
// waiting: what it lacks is lost.
#pragma once

#include <cstddef>
#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "headrace/error.h"
#include "tools/bench/lan/machines.h"
#include "tools/bench/process.h"

namespace headrace::bench {

struct EventsOptions {
  std::size_t size = 100;   // bytes of a payload, 1 to 64 MiB
  std::uint64_t count = 0;  // published; 0: a few seconds' worth at this size
  unsigned subscribers = 1;
  bool pin = false;  // a CPU for each process, where there are two
  bool params = false;  // each event has a = 4 and b = 'x'; with `where`, too
  // What each subscriber registers for; it must select these parameters. Empty: all.
  std::string where{};
  std::uint32_t topics = 1;         // that the events go to in turn
  std::uint32_t registrations = 0;  // of each subscriber, spread over the topics; 0: one at each
  bool secure = false;              // The nodes use secure links.
  bool tcp = false;                 // The nodes use only TCP, as between machines.
  Machines machines{};              // The publisher is on machine 0, and the subscribers follow.
  bool typed = false;               // The events go through a Channel, as structs of 100 bytes.
};

struct EventsResult {
  double delivered_per_s = 0;          // of all subscribers together
  std::uint64_t dropped = 0;           // copies that publish() reported as not sent
  std::uint64_t lost = 0;              // copies that did not arrive, for whatever reason
  std::vector<double> per_subscriber;  // deliveries per second
  // Of CPU, an event: of the publisher's process, and of the thread that calls publish().
  double publisher_ns = 0, publish_ns = 0;
  // What one registration takes of memory: at its own node, and at the publisher.
  double registration_bytes = 0, known_bytes = 0;
};

// kInvalid says which option is out of range; a count of 0 is replaced.
Result<EventsOptions> checked(EventsOptions options);
Result<EventsResult> measure_events(const EventsOptions& options, const Progress& progress);
nlohmann::json to_json(const EventsOptions& options, const EventsResult& result);

}  // namespace headrace::bench
