// `headrace sub`: prints events as they come, one line each, until interrupted.
#include <csignal>
#include <iostream>

#include "headrace/topic.h"
#include "tools/cli/commands.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

volatile std::sig_atomic_t interrupted = 0;

void print(const ClientEvent& event, bool json) {
  if (json) {
    std::cout << line(to_json(event)) << std::endl;
    return;
  }
  std::cout << format_rfc3339(event.time) << ' ' << event.topic;
  if (!event.params.empty()) std::cout << ' ' << line(to_json(event.params));
  if (!event.payload.empty()) std::cout << ' ' << cell(event.payload);
  std::cout << std::endl;
}

Result<OnOptions> registration(const Options& options) {
  OnOptions wanted{.sink = options.has("sink")};
  const bool unless = options.has("unless");
  if (unless && options.has("where")) {
    return fail(Code::kInvalid, "--where and --unless exclude each other: join them with AND NOT");
  }
  if (options.has("where")) wanted.where = options.text("where");
  if (unless) wanted.where = options.text("unless");
  wanted.phase = !unless;
  wanted.latest = options.has("latest");
  if (options.has("group")) wanted.group = options.text("group");
  if (options.has("overflow")) {
    const auto overflow = parse_overflow(options.text("overflow"));
    if (!overflow) return fail(overflow.error());
    wanted.overflow = *overflow;
  }
  if (options.has("queue")) {
    const auto queue = options.number("queue", 1, INT64_MAX);
    if (!queue) return fail(queue.error());
    wanted.queue = *queue;
  }
  if (!options.has("every")) return wanted;
  const auto every = parse_seconds(options.text("every"));
  if (!every) return fail(Code::kInvalid, "option --every: " + every.error().message);
  wanted.every = *every;
  return wanted;
}

int follow(const Options& options, ClientSubscription& events, std::uint64_t count) {
  std::uint64_t dropped = 0;
  for (std::uint64_t seen = 0; count == 0 || seen < count;) {
    const auto event = events.next(Millis{100});
    if (!event) return failure(event.error());
    if (events.dropped() != dropped) {
      dropped = events.dropped();
      std::cerr << "headrace: " << dropped << " events dropped so far: the output is too slow\n";
    }
    if (*event) {
      print(**event, options.json());
      ++seen;
    } else if (interrupted != 0) {
      break;
    }
    if (!std::cout) return failure({Code::kInternal, "cannot write the output"});
  }
  return kDone;
}

}  // namespace

int run_sub(const Arguments& arguments) {
  Options options("sub", "TOPIC [OPTION...]",
                  "Prints events of a topic or a pattern, one a line, until interrupted.\n"
                  "Ready once `subscribed` stands on stderr.");
  options.positional("topic");
  options.add()("take", "take them from registrations at less specific topics")(
      "sink", "with --take: also events that a more specific topic was registered for")(
      "where", po::value<std::string>()->value_name("SELECTOR"),
      "only events that it selects, as \"celsius > 40\"")(
      "unless", po::value<std::string>()->value_name("SELECTOR"), "only those that it does not")(
      "every", po::value<std::string>()->value_name("SECONDS"), "at most one event in that time")(
      "group", po::value<std::string>()->value_name("NAME"),
      "share the events with all who name this group")(
      "latest", "first the last event of each topic that its publisher retains")(
      "overflow", po::value<std::string>()->value_name("WHICH"),
      "drop the newest or oldest event when the output is too slow, or keep the latest of each topic")(
      "queue", po::value<std::int64_t>()->value_name("N"), "events that may wait for the output")(
      "count", number_value(0), "end after N events; 0: never");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  const auto topic = options.text("topic");
  if (const auto good = TopicPattern::parse(topic); !good) {
    return options.wrong(good.error().message);
  }
  const auto count = options.number("count", 0, INT64_MAX);
  if (!count) return options.wrong(count.error().message);
  const auto wanted = registration(options);
  if (!wanted) return options.wrong(wanted.error().message);
  const auto interrupt = [](int) { interrupted = 1; };
  std::signal(SIGINT, interrupt);
  std::signal(SIGTERM, interrupt);

  auto client = reach(options);
  if (!client) return ended(options, client.error());
  auto events = options.has("take") ? client->on(topic, *wanted) : client->subscribe(topic, *wanted);
  if (!events) return ended(options, events.error());
  std::cerr << "subscribed\n";
  return follow(options, *events, *count);
}

}  // namespace headrace::cli
