#include "tools/gateway/event_streams.h"

#include "tools/gateway/fields.h"
#include "tools/gateway/stream.h"

namespace headrace::gateway {

namespace {

constexpr const char* kEventStreamType = "text/event-stream; charset=utf-8";

// For the last moment before the port closes. After any other status, a browser never dials again.
Result<void> end_at_once(const Request& request) {
  request.exchange->begin_stream(kEventStreamType);
  request.exchange->end_stream();
  return {};
}

}  // namespace

// Only the forwarding thread uses the counts.
struct EventStreams::Reader {
  Stream stream;
  ClientSubscription subscription;
  std::atomic<bool> is_due{false};
  std::uint64_t counted_drops = 0, reported_drops = 0;
};

Result<void> EventStreams::open(const Request& request) {
  Fields query(request.query);
  const auto topic = query.required_text("topic");
  // The oldest events are dropped, so that a gap is reported where the events are missing.
  const auto options = query.finish(OnOptions{.where = query.text("where"),
                                              .latest = query.flag("latest").value_or(false),
                                              .overflow = Overflow::kDropOldest});
  if (!options) return fail(options.error());
  if (auto started = thread_->start(); !started) return started;
  auto subscription = request.token->client()->subscribe(topic, *options);
  if (!subscription && subscription.error().code == Code::kClosed) return end_at_once(request);
  if (!subscription) return fail(subscription.error());
  const std::shared_ptr<Reader> reader(new Reader{Stream(request), std::move(*subscription)});
  const std::weak_ptr weak(reader);

  const std::lock_guard lock(mutex_);
  if (is_closed_) return end_at_once(request);
  if (readers_.size() >= limits::kGatewayStreams) return too_many_streams();
  readers_.push_back(reader);
  request.exchange->begin_stream(kEventStreamType);
  request.exchange->on_close([weak] {
    if (const auto closed = weak.lock()) closed->stream.close();
  });
  reader->subscription.buffer()->watch(waker_of(reader));
  forward_soon(reader);
  return {};
}

// Another thread may call the function late, and must not become the reader's last owner.
std::function<void()> EventStreams::waker_of(const std::shared_ptr<Reader>& reader) {
  return [this, thread = thread_, weak = std::weak_ptr(reader)] {
    thread->push([this, weak] {
      if (const auto ready = weak.lock()) forward_soon(ready);
    });
  };
}

void EventStreams::forward_soon(const std::shared_ptr<Reader>& reader) {
  if (!reader->is_due.exchange(true)) thread_->push([this, reader] { forward(reader); });
}

void EventStreams::forward(const std::shared_ptr<Reader>& reader) {
  constexpr int kEventsInTurn = 256;  // Then the other readers come first.
  reader->is_due = false;
  EventQueue& buffer = *reader->subscription.buffer();
  for (int count = 0; count < kEventsInTurn; ++count) {
    constexpr auto kMost = limits::kGatewayUnsentEventBytes;
    const bool is_full = reader->stream.unsent_bytes() >= kMost &&
                         reader->stream.await_room(kMost, waker_of(reader));
    const auto next = is_full ? std::optional<ReceivedEvent>() : buffer.poll();
    if (!next || !reader->stream.is_open()) return reader->stream.close();
    const auto drops = buffer.dropped();
    dropped_ += drops - std::exchange(reader->counted_drops, drops);
    if (is_full) return;
    if (drops > reader->reported_drops) {
      const Json gap{{"dropped", drops - std::exchange(reader->reported_drops, drops)}};
      reader->stream.write("event: gap\ndata: " + daemon::line(gap) + "\n\n");
    }
    if (!*next) return reader->stream.ping_if_idle(": ping\n\n");
    Json event = daemon::to_json(**next);
    event["params"] = to_typed_json((*next)->params, reader->stream.keys());
    reader->stream.write("data: " + daemon::line(event) + "\n\n");
  }
  forward_soon(reader);
}

void EventStreams::tick() {
  const std::lock_guard lock(mutex_);
  for (const auto& reader : readers_) {
    if (!reader->stream.token().may_stream()) reader->stream.close();
    forward_soon(reader);
  }
  std::erase_if(readers_, [](const auto& reader) { return !reader->stream.is_open(); });
}

void EventStreams::close() {
  const std::lock_guard lock(mutex_);
  is_closed_ = true;
  for (const auto& reader : std::exchange(readers_, {})) reader->stream.close();
}

std::size_t EventStreams::size() const {
  const std::lock_guard lock(mutex_);
  return readers_.size();
}

}  // namespace headrace::gateway
