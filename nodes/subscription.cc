// Makes a Subscription: a registration whose callback fills an EventQueue.
#include <algorithm>
#include <atomic>
#include <utility>

#include "nodes/control/on_options.h"
#include "nodes/events/answering.h"
#include "nodes/events/event_access.h"
#include "nodes/events/reading.h"
#include "nodes/events/warnings.h"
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

// Warns once when a buffer has dropped events. Reading the buffer's count takes two locks, so the
// watch reads it only after each megabyte of events.
class OverflowWatch final {
 public:
  OverflowWatch(std::string topic, Log log) : topic_(std::move(topic)), log_(std::move(log)) {}

  void start() { is_on_ = true; }  // The buffer must have its feeder.

  // For the registration's callback, after it has pushed `event`.
  void pushed(const EventQueue& buffer, const Event& event) {
    constexpr std::size_t kBytesPerLook = std::size_t{1} << 20;
    constexpr std::size_t kBytesPerEvent = 1024;  // A guess that includes the parameters.
    bytes_ += kBytesPerEvent + event.payload.size();
    if (bytes_ < kBytesPerLook) return;
    bytes_ = 0;
    const auto dropped = is_on_ ? buffer.overflowed() : 0;
    if (dropped == 0) return;
    is_on_ = false;
    auto warning = overflow_warning(topic_, dropped);
    log_(warning.code, std::move(warning.text));
  }

 private:
  const std::string topic_;
  const Log log_;
  std::atomic<bool> is_on_{false};
  std::size_t bytes_ = 0;
};

// Makes the buffer, and sets `options` to the limits for the registration that fills the buffer.
std::shared_ptr<EventQueue> make_buffer(OnOptions& options, EventAccess::Reader reader) {
  if (!options.durable.empty()) return std::make_shared<EventQueue>();
  const auto most = options.queue.value_or(0);
  // A registration takes all retained events, so `latest` does not fill a buffer that drops the newest.
  const bool drops_in_buffer = reader == EventAccess::Reader::kThread && !options.latest;
  if (options.overflow != Overflow::kDropNewest || drops_in_buffer) {
    options.queue.reset();
    return std::make_shared<EventQueue>(std::exchange(options.overflow, Overflow::kDropNewest),
                                        most);
  }
  // Each of the two gets half of the limit, and has room for at least one event.
  if (most > 0) options.queue = std::max<std::uint64_t>(most / 2, 1);
  return std::make_shared<EventQueue>(Overflow::kDropNewest, most - (most / 2),
                                      EventQueue::Backpressure::kAlways);
}

EventPlane::Callback filling(const std::shared_ptr<EventQueue>& buffer, const OnOptions& options,
                             const std::shared_ptr<OverflowWatch>& watch) {
  // The buffer closes with the registration, whatever ends that: its count, the node, or the
  // Subscription.
  const std::shared_ptr<const void> last(nullptr, [weak = std::weak_ptr(buffer)](const void*) {
    if (const auto open = weak.lock()) open->close();
  });
  // DurableCallbacks fills the buffer of a durable registration.
  if (!options.durable.empty()) return [last](const Event&) {};
  return [buffer, last, watch, with_requests = options.requests,
          zero_copy = options.zero_copy](const Event& event) {
    if (!with_requests || !event.is_request()) {
      buffer->push(event, {}, {}, zero_copy);
      watch->pushed(*buffer, event);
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
  const bool has_defaults = has_default_buffer(options.overflow, options.queue.has_value());
  const auto buffer = make_buffer(options, reader);
  // The retained events can overflow the buffer before this function learns the registration's ID.
  const bool wants_latest = options.latest;
  if (wants_latest) buffer->watch_losses([](const std::vector<LostEvent>&) {});
  const auto watch = std::make_shared<OverflowWatch>(topic, node.runtime_->log());
  options.requests = options.requests || reader == Reader::kHandler;
  auto callback = filling(buffer, options, watch);
  const auto wanted =
      claims ? to_wanted(std::move(topic), options) : to_subscription(std::move(topic), options);
  auto registration = node.add(wanted, std::move(callback), std::move(options), buffer);
  if (!registration) return fail(registration.error());
  buffer->set_feeder(std::make_shared<RegistrationFeeder>(node.runtime_, registration->id()));
  if (wants_latest) {
    buffer->watch_losses([weak = std::weak_ptr(node.runtime_),
                          id = registration->id()](const std::vector<LostEvent>& lost) {
      const auto runtime = weak.lock();
      if (runtime && runtime->usable()) runtime->plane().repeat_latest(id, lost);
    });
  }
  if (has_defaults && !buffer->has_backpressure()) watch->start();
  return Subscription(buffer, std::make_shared<const Registration>(std::move(*registration)));
}

}  // namespace headrace::runtime
