#include "nodes/daemon/durable_feed.h"

#include <utility>

#include "nodes/events/event_access.h"

namespace headrace::daemon {

Result<std::shared_ptr<DurableFeed>> DurableFeed::open(Node& node, std::string topic,
                                                       OnOptions options, bool claims) {
  using runtime::EventAccess;
  auto events = EventAccess::subscribe(node, std::move(topic), std::move(options),
                                       EventAccess::Reader::kHandler, claims);
  if (events) return std::make_shared<DurableFeed>(std::move(*events));
  // Registering twice does no harm, so an unknown outcome is like a timeout.
  if (events.error().code == Code::kOutcomeUnknown) events.error().code = Code::kTimeout;
  return fail(events.error());
}

// The inbox would wait forever for an event that stays in the buffer.
DurableFeed::~DurableFeed() {
  events_.close();
  while (events_.buffer()->poll()) {
  }
}

void DurableFeed::pass_to(std::function<void(ReceivedEvent)> receive) {
  const auto pass = [weak = std::weak_ptr(events_.buffer()), receive = std::move(receive)] {
    const auto buffer = weak.lock();
    while (buffer) {
      auto event = buffer->poll().value_or(std::nullopt);
      if (!event) return;
      receive(std::move(*event));
    }
  };
  events_.buffer()->watch(pass);
  pass();
}

}  // namespace headrace::daemon
