// EventPlane: sending requests and answering them.
#include <algorithm>
#include <set>
#include <utility>

#include "core/base/utf8.h"
#include "core/value/value_codec.h"
#include "core/wire/event_extras.h"
#include "headrace/limits/messages.h"
#include "nodes/events/answering.h"
#include "nodes/events/event_plane.h"
#include "nodes/threads/clock.h"

namespace headrace::runtime {
namespace {

// How long a reply waits for room at a requester that makes progress.
constexpr Millis kAnswerPatience{30'000};
constexpr Millis kLookAtEarlyRequests{5};

std::uint64_t to_patience(Millis timeout) {
  return static_cast<std::uint64_t>(std::max<Millis::rep>(timeout.count(), 1));
}

Bytes with_patience(BytesView encoded, Millis timeout) {
  wire::EventExtras extras;
  decode_extras(encoded, extras);
  extras.patience = to_patience(timeout);
  return encode_extras(extras);
}

}  // namespace

// --- Answering

void ReplyPath::close() {
  const transport::WriteLock lock(mutex_);
  plane_ = nullptr;
}

Result<void> ReplyPath::answer(Asked& asked, BytesView params, BytesView payload, bool failed,
                               bool may_block) {
  if (!leads_home())
    return fail(Code::kClosed, "cannot reply after a fork: the node belongs to the parent process");
  const transport::ReadLock lock(mutex_);
  if (plane_ == nullptr) return fail(Code::kClosed, "the node is closed");
  return plane_->answer(asked, params, payload, failed, may_block);
}

void ReplyPath::let_go(std::shared_ptr<Asked> asked) {
  if (!leads_home()) {
    new std::shared_ptr<Asked>(std::move(asked));  // Leaked, like the rest of a node in a child.
    return;
  }
  if (const transport::ReadLock lock(mutex_); plane_ != nullptr) {
    return plane_->let_go_of(std::move(asked));
  }
  const transport::WriteLock lock(mutex_);
  asked->open = 0;  // Without the EventPlane, the requester cannot be notified.
}

Answering::~Answering() {
  if (asked_) back_->let_go(std::move(asked_));
}

Result<void> Answering::send(BytesView params, BytesView payload, bool failed) {
  auto sent = back_->answer(*asked_, params, payload, failed, !deferred_);
  if (sent || sent.error().code != Code::kInvalid) back_->let_go(std::move(asked_));
  return sent;
}

Result<void> Answering::reply(const ParamSet& params, BytesView payload) {
  const auto encoded = encode(params);
  if (!encoded) return fail(encoded.error());
  const transport::MutexLock lock(mutex_);
  if (asked_) return send(*encoded, payload, false);
  return fail(Code::kClosed, "the request was answered already, or its callback has ended");
}

void Answering::keep() { kept_ = true; }

bool Answering::is_late(Nanos takes) {
  const transport::MutexLock lock(mutex_);
  return asked_ && asked_->is_late(mono_now(), takes);
}

void Answering::finish(const std::optional<std::string>& failure) {
  const transport::MutexLock lock(mutex_);
  if (!asked_ || (kept_ && !failure)) return;
  if (failure) {
    static_cast<void>(send({}, BytesView(*failure).substr(0, limits::kErrorBytes), true));
  }
  if (asked_) back_->let_go(std::move(asked_));
}

// --- Sending requests

std::uint64_t EventPlane::request(std::string_view topic, BytesView params, BytesView payload,
                                  Millis timeout, bool all, OpenRequests::Done done,
                                  const EventOptions& options, BytesView verdicts) {
  const auto number = ++last_request_;
  wire::EventExtras extras;
  extras.headers = options.headers;
  extras.verdicts = verdicts;
  extras.request = number;
  extras.patience = to_patience(timeout);
  const auto encoded = encode_extras(extras);
  const auto copy = prepare_payload(topic, payload, {});
  OpenRequests::Request request{{}, all};
  const auto now = hooks_.mono();
  request.deadline = deadline_after(now, timeout);
  request.done = std::move(done);
  Lock lock(mutex_);
  Result<void> asked = fail(Code::kClosed, "the node is closed");
  if (!is_shut()) {
    const wire::EventMessage event{0, hooks_.wall(), topic, 0, params, payload, 0, encoded};
    const bool is_early =
        !early_requests_.empty() || (!knows_cluster_ && (all || machine_.match_count(topic) == 0));
    if (is_early && early_requests_.size() < limits::kOpenRequests && Topic::check(topic) &&
        !is_system_topic(topic)) {
      const auto leaves_from = EarlyRequests::leaves_from(request, now);
      early_requests_.add(
          {number, std::make_shared<EventParcel>(event, copy), std::move(request), leaves_from});
      early_requests_at_ = now;
      machine_.wake_sender();
      leave(lock);
      return number;
    }
    asked = machine_.ask(number, event, copy, request, now);
  }
  leave(lock);
  if (!asked) request.done(fail(asked.error()));
  return number;
}

void EventPlane::forget_request(std::uint64_t number) {
  const Lock lock(mutex_);
  early_requests_.forget(number);
  machine_.forget_request(number);
}

void EventPlane::on_cluster_known() {
  const Lock lock(mutex_);
  knows_cluster_ = true;
}

// Sends the requests whose receivers are known by now, and fails those whose time is over.
void EventPlane::send_early_requests() {
  std::vector<std::pair<OpenRequests::Done, Error>> failed;
  Lock lock(mutex_);
  const auto now = hooks_.mono();
  std::set<std::string_view> held;  // Topics.
  const auto is_due = [&](const EarlyRequests::Request& one) HEADRACE_UNCHECKED {
    const auto topic = one.parcel->event.topic;
    if (knows_cluster_ || closed_ || now >= one.open.deadline) return true;
    if (now < one.leaves_from || machine_.match_count(topic) == 0) held.insert(topic);
    return !held.contains(topic);
  };
  for (auto& [number, parcel, open, leaves_from] : early_requests_.take(is_due)) {
    Result<void> asked = fail(Code::kClosed, "the node is closed");
    if (!closed_ && now < open.deadline) {
      wire::EventMessage event = parcel->event;
      const auto extras =
          with_patience(event.extras, std::chrono::floor<Millis>(open.deadline - now));
      event.extras = extras;
      event.time = hooks_.wall();
      asked = machine_.ask(number, event, parcel->payload, open, now);
    } else if (!closed_) {
      asked = fail(Code::kTimeout, "the request at " + shown(parcel->event.topic) +
                                       " has not been sent, because this node has not found a "
                                       "receiver since its start");
    }
    if (!asked) failed.emplace_back(std::move(open.done), asked.error());
  }
  early_requests_at_ = early_requests_.empty() ? kNever : now + kLookAtEarlyRequests;
  leave(lock);
  for (auto& [done, error] : failed) done(fail(std::move(error)));
}

// --- Receiving requests

void EventPlane::let_go_of(std::shared_ptr<Asked> asked) {
  Lock lock(mutex_);
  asked.reset();  // Releasing the last reference notifies the requester.
  leave(lock);
}

Result<void> EventPlane::answer(Asked& asked, BytesView params, BytesView payload, bool failed,
                                bool may_block) {
  if (payload.size() > limits::kEventPayloadBytes) {
    return fail(Code::kInvalid, "the answer's payload of " + std::to_string(payload.size()) +
                                    " bytes is larger than the limit of " +
                                    std::to_string(limits::kEventPayloadBytes));
  }
  const auto copy = prepare_answer(asked.asker.node, payload);
  Lock lock(mutex_);
  if (closed_) return fail(Code::kClosed, "the node is closed");
  wire::EventMessage event{0, {}, {}, 0, params, payload, 0, {}};
  const auto offered = machine_.answer(asked, failed, event, &copy);
  if (!offered || *offered == nullptr || (*offered)->without_room.empty()) {
    leave(lock);
    return offered ? Result<void>() : fail(offered.error());
  }
  if (!may_block) {
    const auto now = hooks_.mono();
    machine_.wait({machine_.place(event, **offered, copy, kAnswerPatience, now),
                   now + kAnswerPatience, Published{}, [](const Result<Published>&) {}});
    machine_.wake_sender();
    leave(lock);
    return {};
  }
  const auto dropped = deliver(lock, event, **offered, copy, kAnswerPatience);
  if (!dropped) return fail(dropped.error());
  if (*dropped == 0) return {};
  return fail(Code::kFull,
              "the answer was dropped, because the buffer for the requesting node is full");
}

}  // namespace headrace::runtime
