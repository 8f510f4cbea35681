// `headrace sub`: prints events as they come, one line each, until interrupted.
#include <csignal>
#include <iostream>

#include "core/event/registration/named_filter.h"
#include "headrace/topic.h"
#include "nodes/threads/poll.h"
#include "tools/cli/commands.h"
#include "tools/cli/events/durable_reader.h"
#include "tools/cli/inputs.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/table.h"
#include "tools/cli/ending_signals.h"

namespace headrace::cli {
namespace {

volatile std::sig_atomic_t got_signal = 0;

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

Result<NamedEvaluator> evaluator_option(const Options& options) {
  if (!options.has("evaluator")) {
    if (param_arguments(options).empty()) return NamedEvaluator{};
    return fail(Code::kInvalid, "parameters need --evaluator; to filter by a parameter, use --where");
  }
  for (const std::string other : {"unless", "every", "group"}) {
    if (!options.has(other)) continue;
    return fail(Code::kInvalid, "--evaluator excludes --" + other +
                                    ", because the result would depend on which node evaluates");
  }
  const auto name = options.text("evaluator");
  if (const auto good = check_evaluator_name(name); !good) return fail(good.error());
  auto params = parse_params(param_arguments(options));
  if (!params) return fail(params.error());
  return NamedEvaluator{name, std::move(*params)};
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
  wanted.durable = options.text_or_empty("durable");
  if (options.has("durable") && wanted.durable.empty()) {
    return fail(Code::kInvalid, "option --durable: give a name");
  }
  for (const std::string other : {"group", "latest", "overflow", "queue", "evaluator"}) {
    if (!options.has("durable") || !options.has(other)) continue;
    return fail(Code::kInvalid, "--durable keeps every event, so it excludes --" + other);
  }
  const auto every = options.duration("every");
  if (!every) return fail(every.error());
  wanted.every = *every;
  auto evaluator = evaluator_option(options);
  if (!evaluator) return fail(evaluator.error());
  wanted.evaluator = std::move(*evaluator);
  return wanted;
}

int follow(const Options& options, ClientSubscription& events, std::uint64_t count) {
  std::uint64_t dropped = 0;
  for (std::uint64_t seen = 0; count == 0 || seen < count;) {
    const auto event = events.next(Millis{100});
    if (!event) return failure(event.error());
    if (events.dropped() != dropped) {
      dropped = events.dropped();
      std::cerr << "headrace: " << dropped << " events dropped so far: the output is too slow, or the network has lost them; narrow the topic or add --where\n";
    }
    if (*event) {
      print(**event, options.json());
      ++seen;
    } else if (got_signal != 0) {
      break;
    }
    if (!std::cout) return failure({Code::kInternal, "cannot write the output"});
  }
  return kDone;
}

// An event is acknowledged only after its line has been written.
int follow_durable(const Options& options, DurableReader reader, std::uint64_t count) {
  constexpr Millis kAskAgain{50};
  bool subscribed = false;
  for (std::uint64_t seen = 0; (count == 0 || seen < count) && got_signal == 0;) {
    const auto event = reader.next();
    if (!event) {
      const auto code = event.error().code;
      if (!subscribed || (code != Code::kUnreachable && code != Code::kTimeout)) {
        return ended(options, event.error());
      }
    } else if (!std::exchange(subscribed, true)) {
      std::cerr << "subscribed\n";
    }
    if (!event || !*event) {
      runtime::Poll(kAskAgain).pause();
      continue;
    }
    print(**event, options.json());
    if (!std::cout) return failure({Code::kInternal, "cannot write the output"});
    ++seen;
  }
  // Another signal ends the process at once, in case the daemon is down.
  let_signals_end_process();
  const auto left = reader.leave();
  return left ? kDone : failure(left.error());
}

}  // namespace

int run_sub(const Arguments& arguments) {
  Options options("sub", "TOPIC [OPTION...]",
                  "Print the events of a topic or a wildcard pattern, one on each line, until "
                  "interrupted. The word \"subscribed\" on standard error says that the "
                  "subscription is in place.\n\n"
                  "With --json, a payload that is not UTF-8 has the key \"payload_base64\" instead of "
                  "\"payload\", and a binary parameter appears as {\"$bytes\": BASE64}.");
  options.example("headrace sub 'sensor.>' --where 'celsius > 40'");
  options.example("headrace sub order --durable audit --json");
  options.positional("topic");
  auto filter = options.group("Choosing events");
  filter("where", text_value("SELECTOR"), "Print only events that match, e.g. \"celsius > 40\".");
  filter("unless", text_value("SELECTOR"), "Print only events that do not match.");
  filter("every", text_value("DURATION"), "Print at most one event in this time.");
  filter("latest", "Begin with the retained event of each topic.");
  filter("count", number_value(0), "Exit after N printed events. 0 means no limit.");
  auto function = options.group("Filter function");
  function("evaluator", text_value("NAME"),
           "Print only events that this filter function accepts. Publishers offer it by name.");
  declare_params(options, "Filter function");
  auto delivery = options.group("Delivery");
  delivery("durable", text_value("NAME"),
           "Let the daemon keep durable events under NAME while this command does not run. To end "
           "that, run \"headrace outbox remove NAME\".");
  delivery("group", text_value("NAME"), "Share the events with the other members of this group.");
  delivery("take", "Claim the events, so that registrations on parent topics do not receive them.");
  delivery("sink", "With --take, also print events that a more specific topic claims.");
  auto slow = options.group("Slow output");
  slow("queue", number_value(), "Buffer at most N events.");
  slow("overflow", text_value("WHICH"),
       "When the buffer is full, drop the newest or the oldest event, or keep the latest of each "
       "topic.");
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
  const auto interrupt = [](int) { got_signal = 1; };
  std::signal(SIGINT, interrupt);
  std::signal(SIGTERM, interrupt);

  auto client = reach(options);
  if (!client) return ended(options, client.error());
  if (options.has("durable")) {
    return follow_durable(options, {*client, topic, *wanted, options.has("take")}, *count);
  }
  auto events = options.has("take") ? client->on(topic, *wanted) : client->subscribe(topic, *wanted);
  if (!events) return ended(options, events.error());
  std::cerr << "subscribed\n";
  return follow(options, *events, *count);
}

}  // namespace headrace::cli
