#include "nodes/events/clients.h"

#include <condition_variable>
#include <mutex>
#include <utility>

#include "core/base/reason.h"
#include "core/value/value_codec.h"
#include "headrace/limits/node.h"
#include "nodes/threads/clock.h"

namespace headrace::runtime {

namespace {

// An event on its way from a worker to the loop.
struct Copy {
  std::uint64_t subscription;
  NodeId node;
  EventId id;
  WallTime time;
  std::uint64_t seq;
  Bytes topic;
  Bytes params;
  Bytes payload;
  Bytes headers;

  std::size_t bytes() const {
    return sizeof(Copy) + topic.size() + params.size() + payload.size() + headers.size();
  }
};

Copy copy(std::uint64_t subscription, const Event& event) {
  return {subscription,
          event.node,
          event.id,
          event.time,
          event.seq,
          Bytes(event.topic),
          encode(event.params).value_or(Bytes{}),  // it was decoded from such bytes
          Bytes(event.payload),
          encode_headers(event.headers).value_or(Bytes{})};  // likewise
}

wire::ClientEventMessage to_wire(const Copy& event) {
  wire::ClientEventMessage wire;
  wire.subscription = event.subscription;
  wire.node = event.node;
  wire.id = event.id;
  wire.time = event.time;
  wire.seq = event.seq;
  wire.topic = event.topic;
  wire.params = event.params;
  wire.payload.inlined = event.payload;
  wire.headers = event.headers;
  return wire;
}

}  // namespace

struct Clients::Inner {
  WithPeer with_peer;
  Post post;
  std::atomic<std::size_t> under_way{0};  // bytes between the workers and the loop

  // One iteration of the loop sends all posted events, so the workers wait while many are posted.
  // The wait has a limit, because the loop may be closing.
  void before_post() {
    if (++posted % kEventsInTurn != 0) return;
    std::unique_lock lock(mutex);
    sent.wait_for(lock, Millis{20}, [this] { return posted <= kEventsInTurn / 2; });
  }
  void after_send() {
    if (--posted != kEventsInTurn / 2) return;
    const std::lock_guard lock(mutex);
    sent.notify_all();
  }
  static constexpr std::size_t kEventsInTurn = 2'048;
  std::atomic<std::size_t> posted{0};
  std::mutex mutex;
  std::condition_variable sent;
};

Clients::Clients(EventPlane& plane, WithPeer with_peer, Post post)
    : plane_(plane), inner_(std::make_shared<Inner>()) {
  inner_->with_peer = std::move(with_peer);
  inner_->post = std::move(post);
}

Clients::~Clients() {
  for (const auto& [subscription, registration] : registrations_) {
    plane_.remove_registration(registration.id, /*wait=*/false);
  }
}

Result<void> Clients::subscribe(const ClientSubscribe& wanted) {
  // Losses that follow each other closely share one task.
  const auto lose = [inner = inner_, subscription = wanted.subscription,
                     unreported = std::make_shared<std::atomic<std::uint64_t>>(0)](std::uint64_t events) {
    if (unreported->fetch_add(events) > 0) return;
    inner->post([inner, subscription, unreported] {
      inner->with_peer([&](Peer& peer) { peer.client_lost(subscription, unreported->exchange(0)); });
    });
  };
  const auto is_paused = std::make_shared<std::atomic<bool>>(false);
  const auto deliver = [inner = inner_, subscription = wanted.subscription, lose, is_paused](const Event& event) {
    if (event.local) return;
    if (*is_paused || inner->under_way.load() > limits::kLinkBytes) return lose(1);
    auto shared = std::make_shared<Copy>(copy(subscription, event));
    inner->under_way += shared->bytes();
    inner->before_post();
    inner->post([inner, shared] {
      inner->after_send();
      inner->under_way -= shared->bytes();
      inner->with_peer(
          [&](Peer& peer) { peer.client_event(shared->subscription, to_wire(*shared)); });
    });
  };
  const auto warn = [inner = inner_, subscription = wanted.subscription](const std::string& text) {
    inner->post([inner, subscription, text] {
      inner->with_peer([&](Peer& peer) { peer.warn_client(subscription, text); });
    });
  };
  const auto end_page = [inner = inner_, subscription = wanted.subscription] {
    inner->post([inner, subscription] {
      inner->with_peer([&](Peer& peer) { peer.client_page_ended(subscription); });
    });
  };
  const auto added = plane_.add_registration(wanted.wanted, deliver, {}, {}, {warn, lose, end_page});
  if (!added) return fail(added.error());
  registrations_.emplace(wanted.subscription, Registered{*added, is_paused});
  return {};
}

void Clients::change(const ClientChange& change) {
  const auto found = registrations_.find(change.subscription);
  if (found == registrations_.end()) return;
  const auto& [id, is_paused] = found->second;
  if (change.what == ClientChange::What::kRepeatLatest) return plane_.repeat_latest(id, {});
  if (change.what == ClientChange::What::kNextPage) return plane_.open_page(id);
  *is_paused = change.what == ClientChange::What::kPause;
  plane_.set_paused(id, *is_paused);
}

// A callback that runs at this moment may still post its event, which the Peer then ignores.
void Clients::unsubscribe(const ClientUnsubscribe& unwanted) {
  const auto found = registrations_.find(unwanted.subscription);
  if (found == registrations_.end()) return;
  plane_.remove_registration(found->second.id, /*wait=*/false);
  registrations_.erase(found);
}

void Clients::publish(ClientPublish& wanted) {
  auto& event = wanted.event;
  // Read and written anew: what is none would spoil the event for everybody.
  event.headers = encode_headers(decode_headers(event.headers)).value_or(Bytes{});
  if (event.answers != call::Publish::Answers::kNone) return request(wanted);
  const auto done = [inner = inner_, ticket = wanted.ticket](const Result<Published>& published) {
    const auto body = published ? Result<Bytes>(call::to_body(*published)) : fail(published.error());
    inner->with_peer([&](Peer& peer) { peer.served(ticket, body); });
  };
  plane_.publish_async(event.topic, event.params, event.payload, event.patience, done,
                       {.headers = event.headers, .retain = event.retain, .holder = wanted.holder, .is_of_client = true});
}

// Answers may come to their end on any thread.
void Clients::request(const ClientPublish& wanted) {
  const auto& event = wanted.event;
  const auto done = [inner = inner_,
                     ticket = wanted.ticket](const Result<std::vector<RawAnswer>>& answers) {
    auto body = answers ? Result<Bytes>(call::to_body(*answers)) : fail(answers.error());
    inner->post([inner, ticket, body = std::move(body)] {
      inner->with_peer([&](Peer& peer) { peer.served(ticket, body); });
    });
  };
  auto timeout = event.patience;
  if (event.deadline != 0) {
    const auto now = call::clock_reading(mono_now());
    if (event.deadline <= now) {
      return done(fail(Code::kTimeout, Reason::kArrivedLate,
                       "the request reached the client's node after its timeout, and was not delivered"));
    }
    timeout = Millis(std::min<std::uint64_t>(timeout.count(), (event.deadline - now - 1) / 1000 + 1));
  }
  plane_.request(event.topic, event.params, event.payload, timeout,
                 event.answers == call::Publish::Answers::kAll, done, {event.headers});
}

}  // namespace headrace::runtime
