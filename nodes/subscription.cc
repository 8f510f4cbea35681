// Makes a Subscription: a registration whose callback fills an EventQueue.
#include <algorithm>
#include <utility>

#include "nodes/control/on_options.h"
#include "nodes/events/answering.h"
#include "nodes/events/event_access.h"
#include "nodes/events/reading.h"
#include "nodes/runtime/runtime.h"

namespace headrace::runtime {
namespace {

class RegistrationFeeder final : public Feeder {
 public:
  RegistrationFeeder(std::weak_ptr<Runtime> runtime, RegistrationId id)
      : runtime_(std::move(runtime)), id_(id) {}

  std::uint64_t id() const override { return id_; }
  void resume() override { tell(&EventPlane::resume); }
  void drain() override { tell(&EventPlane::drain); }
  void report_drops() override { tell(&EventPlane::report_drops); }
  void count_failure() override { tell(&EventPlane::count_failure); }

 private:
  void tell(void (EventPlane::*function)(RegistrationId)) const {
    const auto runtime = runtime_.lock();
    if (runtime && runtime->usable()) (runtime->plane().*function)(id_);
  }

  const std::weak_ptr<Runtime> runtime_;
  const RegistrationId id_;
};

// Makes the buffer, and sets `options` to the limits for the registration that fills the buffer.
std::shared_ptr<EventQueue> make_buffer(OnOptions& options, EventAccess::Reader reader) {
  if (!options.durable.empty()) return std::make_shared<EventQueue>();
  const auto most = options.queue.value_or(0);
  if (options.overflow != Overflow::kDropNewest || reader == EventAccess::Reader::kThread) {
    options.queue.reset();
    return std::make_shared<EventQueue>(std::exchange(options.overflow, Overflow::kDropNewest),
                                        most);
  }
  // Each of the two gets half of the limit, and has room for at least one event.
  if (most > 0) options.queue = std::max<std::uint64_t>(most / 2, 1);
  return std::make_shared<EventQueue>(Overflow::kDropNewest, most - (most / 2),
                                      EventQueue::Backpressure::kAlways);
}

EventPlane::Callback filling(const std::shared_ptr<EventQueue>& buffer, const OnOptions& options) {
  // The buffer closes with the registration, whatever ends that: its count, the node, or the
  // Subscription.
  const std::shared_ptr<const void> last(nullptr, [weak = std::weak_ptr(buffer)](const void*) {
    if (const auto open = weak.lock()) open->close();
  });
  // DurableCallbacks fills the buffer of a durable registration.
  if (!options.durable.empty()) return [last](const Event&) {};
  return [buffer, last, with_requests = options.requests,
          zero_copy = options.zero_copy](const Event& event) {
    if (!with_requests || !event.is_request()) {
      buffer->push(event, {}, {}, zero_copy);
      return;
    }
    const auto answering = std::static_pointer_cast<Answering>(*event.replier);
    answering->defer();
    buffer->push(event, answering, answering, zero_copy);
  };
}

}  // namespace

Result<Subscription> EventAccess::subscribe(Node& node, std::string topic, OnOptions options,
                                            Reader reader, bool claims) {
  if (!options.durable.empty() && reader != Reader::kHandler) {
    return fail(Code::kInvalid,
                "a durable subscription needs a callback, because an event is acknowledged when "
                "the callback returns");
  }
  const auto buffer = make_buffer(options, reader);
  options.requests = options.requests || reader == Reader::kHandler;
  auto callback = filling(buffer, options);
  const auto wanted =
      claims ? to_wanted(std::move(topic), options) : to_subscription(std::move(topic), options);
  auto registration = node.add(wanted, std::move(callback), std::move(options), buffer);
  if (!registration) return fail(registration.error());
  buffer->set_feeder(std::make_shared<RegistrationFeeder>(node.runtime_, registration->id()));
  return Subscription(buffer, std::make_shared<const Registration>(std::move(*registration)));
}

}  // namespace headrace::runtime
