// `headrace pub`: publishes one event.
#include <iostream>

#include "tools/cli/commands.h"
#include "tools/cli/events/event_options.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"

namespace headrace::cli {
namespace {

int pub_durable(const Options& options, DurableEvent event) {
  if (options.has("require")) {
    const auto require = options.number("require", 0, UINT32_MAX);
    if (!require) return options.wrong(require.error().message);
    event.require = static_cast<unsigned>(*require);
  }
  event.retain = options.has("retain");
  if (options.has("id")) {
    const auto id = EventId::parse(options.text("id"));
    if (!id) return options.wrong(id.error().message);
    event.id = *id;
  }
  const auto stored = reach(options).and_then([&](Client client) { return client.publish_durable(event); });
  if (!stored) return ended(options, stored.error());
  if (options.json()) {
    std::cout << line(cli::to_json(to_value(*stored))) << '\n';
  } else {
    std::cout << "stored " << stored->id.hex() << " on disk for " << stored->destinations << " durable registration"
              << (stored->destinations == 1 ? "" : "s") << (stored->routed ? "\n" : " known so far\n");
  }
  return kDone;
}

}  // namespace

int run_pub(const Arguments& arguments) {
  Options options("pub", "TOPIC [PAYLOAD] [KEY=TEXT...] [OPTION...]",
                  "Publish an event to the subscribers of TOPIC. After TOPIC, each KEY=TEXT or "
                  "KEY:=JSON is a parameter, and one other word is the payload. Without --durable, "
                  "subscribers that are offline miss the event.");
  declare_event(options);
  auto add = options.group("Delivery");
  add("retain",
      "Keep the event as the topic's last value, for \"headrace sub --latest\". An empty event "
      "deletes the last value.");
  add("durable", "Store the event on disk until each durable registration has received it.");
  add("require", number_value(),
      "With --durable: fail if fewer than N durable registrations want the event. By default, one "
      "must match its topic, except with --retain. With 0, an event that matches none is lost.");
  add("id", text_value("ID"),
      "With --durable: the event's ID, as 32 hex digits. Repeating the command with the same ID "
      "stores the event only once.");
  options.reaches_node();
  options.example("headrace pub sensor.hall room=hall celsius:=21.5");
  options.example("headrace pub chat 'Hello, world'");
  if (const auto code = options.parse(arguments)) return *code;

  auto event = read_event(options);
  if (!event) return options.wrong(event.error().message);
  const auto payload = event_payload(options);
  if (!payload) return failure(payload.error());
  if (options.has("durable")) return pub_durable(options, {options.text("topic"), event->params, *payload, event->headers});
  if (options.has("require") || options.has("id")) return options.wrong("--require and --id need --durable");

  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto published = client->publish(options.text("topic"), event->params, *payload,
                                         Millis{1000}, {.headers = std::move(event->headers),
                                          .retain = options.has("retain")});
  if (!published) return ended(options, published.error());
  if (options.json()) {
    std::cout << line({{"id", published->id.hex()},
                       {"destinations", published->destinations},
                       {"dropped", published->dropped}})
              << '\n';
  } else {
    std::cout << "published " << published->id.hex() << " to " << published->destinations
              << (published->destinations == 1 ? " node" : " nodes");
    if (published->dropped > 0) std::cout << ", dropped for " << published->dropped;
    std::cout << '\n';
  }
  return kDone;
}

}  // namespace headrace::cli
