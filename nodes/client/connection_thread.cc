// The client's thread: passes frames and time to the Session, and carries out its actions.
#include <algorithm>
#include <atomic>
#include <cstdio>
#include <utility>

#include "core/value/value_codec.h"
#include "nodes/client/connection.h"
#include "nodes/trust/revocation_file.h"
#include "transport/system/thread.h"

namespace headrace::client {
namespace {

constexpr Millis kBlocked{2};       // then a full lane is tried again
constexpr Millis kLongest{60'000};  // of one wait
// The buffer for completions is reused, unless a burst has made it larger than this.
constexpr std::size_t kKeptCompletions = 2048;

}  // namespace

void Connection::run() {
  thread_id_ = std::this_thread::get_id();
  for (;;) {
    has_fallbacks() ? choose_node() : dial_if_in_use();
    const bool all = flush();
    Millis wait = kBlocked;
    bool awaits_greeting = false;
    {
      const std::lock_guard lock(mutex_);
      if (closing_) break;
      awaits_greeting = session_.greeting_deadline() != kNever;
      if (session_.calls().empty() || !session_.node().online) {
        sample_at_ = kNever;
      } else if (sample_at_ == kNever) {
        sample_at_ = runtime::mono_now() + TransferWatch::kSampleEvery;
      }
      if (all || !(session_.node().online || awaits_greeting)) {
        const auto now = runtime::mono_now();
        const auto next = std::clamp<MonoTime>(std::min(session_.next_timer(now), sample_at_), now, now + kLongest);
        wait = std::chrono::ceil<Millis>(next - now);
      }
    }
    auto frame = channel_.recv(wait);
    if (!frame) {
      on_broken();
    } else if (*frame) {
      take(**frame);
    }
    // The channel keeps trying after a refusal, for later calls.
    if (const auto* why = has_fallbacks() ? nullptr : channel_->refusal())
      step([&](MonoTime) { session_.on_refused(*why, actions_); });
    if (awaits_greeting && runtime::mono_now() >= greeting_deadline()) end_unsent(silent_node());
    if (runtime::mono_now() >= sample_at_) sample_transfers();
    tick();
  }
  on_end();
  search_.reset();
  found_channel_.reset();
}

// False if a lane is full.
bool Connection::flush() {
  if (!channel_) return true;
  bool all = true;
  for (const auto which : {wire::Lane::kControl, wire::Lane::kData}) {
    for (;;) {
      Bytes frame;
      {
        const std::lock_guard lock(mutex_);
        if (session_.lane(which).empty()) break;
        frame = session_.lane(which).take();
      }
      if (channel_->send(which, frame, Millis{0})) continue;
      const std::lock_guard lock(mutex_);
      session_.lane(which).put_back(std::move(frame));
      all = false;
      break;
    }
  }
  return all;
}

void Connection::take(const transport::Frame& frame) {
  step([&](MonoTime now) {
    session_.on_frame({now, runtime::wall_now()}, frame.bytes(), actions_);
  });
}

void Connection::tick() {
  constexpr Millis kFirstSearch{30'000};  // A search that fails ends its calls sooner.
  step([&](MonoTime now) {
    // The two lanes connect one after the other.
    session_.set_time_to_connect(channel_ ? 2 * channel_->extra_time() : Nanos{kFirstSearch});
    session_.tick(now, actions_);
  });
}

void Connection::sample_transfers() {
  constexpr std::size_t kFewBytes = 4096;  // Such calls are not worth the search for a backlog.
  sample_at_ = kNever;
  if (!channel_) return;
  std::unique_lock lock(mutex_);
  const bool sends = session_.calls().bytes() > kFewBytes;
  lock.unlock();
  const TransferWatch::Counts counts{sends ? channel_->bytes_acknowledged() : std::nullopt,
                                     channel_->bytes_received()};
  step([&](MonoTime now) { session_.on_counts(now, counts); });
}

void Connection::choose_node() {
  auto found = search_ ? search_->take(found_channel_) : std::nullopt;
  if (found && !*found) found->error() = with_origin(found->error());
  bool is_searching = false, is_leaving = false;
  step([&](MonoTime now) {
    if (!closing_) session_.choose_node(now, found, actions_);
    is_searching = session_.is_searching();
    is_leaving = session_.node().is_leaving;
  });
  // Both can block, so they come after the calls have left for the new node.
  if (!is_leaving) found_channel_.reset();
  if (!is_searching) search_.reset();
}

void Connection::begin_search(SearchPlan plan) {
  // A greeting only claims its cluster, but a certificate that is bound to one proves it.
  auto security = security_;
  if (security.cluster.empty()) security.cluster = plan.cluster;
  plan.pins = dialing_.pins;
  search_ = std::make_unique<SearchThreads>(std::move(plan), dialing_.nodes, std::move(security),
                                            dialing_.extends_timeout, [this] { channel_.wake(); });
}

// The connection is gone, and with it what was under way. The channel to a single endpoint dials
// on by itself, as long as the client is in use.
void Connection::on_broken() {
  if (greeting_deadline() != kNever && !tries_again()) end_unsent(crowded_node());
  step([this](MonoTime now) { session_.on_broken(now, actions_); });
  calls_changed_.notify_all();
  if (has_fallbacks()) channel_.exchange(nullptr);
}

void Connection::on_end() {
  Queues queues;
  {
    const std::lock_guard lock(mutex_);
    session_.close(runtime::mono_now(), actions_);
    queues.swap(queues_);
  }
  for (const auto& [number, queue] : queues) queue->close();
  flush();
  complete_calls();
}

void Connection::carry_out() {
  for (Actions::Event& event : actions_.events) deliver(event);
  actions_.events.clear();
  for (const auto& [subscription, events] : std::exchange(actions_.missed, {})) {
    if (const auto queue = queue_of(subscription)) queue->drop(events);
  }
  if (std::exchange(actions_.has_uncounted_gap, false)) {
    warn(LogCode::warning("event.client_gap"),
         "the subscriptions continue at a restarted or another node; any events in between are lost, and `dropped` "
         "does not count them");
  }
  for (const auto& text : std::exchange(actions_.warnings, {}))
    warn(LogCode::warning("event.client_evaluator_failed"), text);
  const auto move_to = std::exchange(actions_.move_to, std::nullopt);
  Channel previous;  // Closing it can block, so it lives until the calls have left.
  if (move_to) {
    at_ = *move_to;
    previous = channel_.exchange(std::move(found_channel_));
  }
  // The search may have begun before the client learned of a revocation.
  if (move_to || !actions_.revocations.empty()) keep_revocations(std::exchange(actions_.revocations, {}));
  complete_calls();
  if (actions_.greeting) {
    const bool is_online = go_online(*std::exchange(actions_.greeting, std::nullopt));
    if (move_to && !is_online) channel_.exchange(nullptr);
    if (move_to) flush();
  }
  if (actions_.search) begin_search(*std::exchange(actions_.search, std::nullopt));
}

// Saves new revocations for the later programs of this user. This blocks on the disk.
void Connection::keep_revocations(const std::vector<Bytes>& revocations) {
  if (!dialing_.revocations) return;
  trust::Revocations& own = *dialing_.revocations;
  const auto before = own.size();
  // A node that trusts a second authority also sends revocations that this client cannot check.
  for (const auto& revocation : revocations) static_cast<void>(own.add(revocation));
  security_.revoked = own.by_key();
  if (channel_) channel_->revoke(security_.revoked);
  if (own.size() == before) return;
  {
    const std::lock_guard lock(mutex_);
    session_.set_revocations(own.digest());
  }
  static std::atomic<bool> warned{false};
  if (const auto saved = runtime::save_revocations(own, {}); !saved && !warned.exchange(true)) {
    const auto line = "headrace: warning: this client will forget a revocation when it ends: " +
                      saved.error().message + "; a new credential would carry the revocation\n";
    std::fputs(line.c_str(), stderr);
  }
}

std::shared_ptr<EventQueue> Connection::queue_of(std::uint64_t subscription) {
  const std::lock_guard lock(mutex_);
  const auto at = queues_.find(subscription);
  return at == queues_.end() ? nullptr : at->second;
}

bool Connection::count_event(std::uint64_t subscription) {
  const std::lock_guard lock(mutex_);
  const auto left = events_left_.find(subscription);
  return left != events_left_.end() && --left->second == 0;
}

void Connection::deliver(Actions::Event& arrived) {
  const wire::ClientEventMessage& event = arrived.message;
  auto& payload = arrived.payload;
  const auto queue = queue_of(event.subscription);
  if (!queue) return;
  auto params = decode_params(event.params);
  if (!payload || !params) return queue->drop();
  const auto bytes =
      event.topic.size() + event.params.size() + payload->size() + event.headers.size() +
      sizeof(ClientEvent);
  queue->push({std::string(event.topic), std::move(*params), std::move(*payload), event.node,
               event.id, event.time, event.seq, decode_headers(event.headers)},
              bytes);
  if (!count_event(event.subscription)) return;
  unsubscribe(event.subscription);
  queue->close();
}

void Connection::complete_calls() {
  Completions& completions = actions_.completions;
  if (completions.empty()) return;
  calls_changed_.notify_all();
  const auto now = runtime::wall_now();
  for (Completion& completion : completions) {
    const runtime::SignalMask::Scope open(signals_);
    completion.deliver(now, [](const Request::Done& done, Result<Answer> answer) {
      const transport::ChildEndsHere forked;
      done(std::move(answer));
    });
  }
  completions.clear();
  if (completions.capacity() > kKeptCompletions) completions.shrink_to_fit();
}

// Returns false if the client cannot use the node.
bool Connection::go_online(const Greeting& greeting) {
  // open() checks the node that it has waited for.
  const bool is_opening = !dialing_.on_demand && !has_reached_cluster_;
  if (auto ours = is_opening ? Result<void>() : check_node(greeting); !ours) {
    end_unsent(ours.error());
    if (has_reached_cluster_ && !has_fallbacks()) {
      step([&](MonoTime now) {
        session_.on_broken(now, actions_);
        session_.on_refused(ours.error(), actions_);
      });
    }
    return false;
  }
  if (!has_reached_cluster_) {
    reached_cluster_ = dialing_.cluster.empty() ? greeting.cluster : dialing_.cluster;
    has_reached_cluster_ = true;
  }
  // Its two ROUTERs are bound to one interface: it is reached for data where it was for control.
  const auto told = transport::Endpoint::parse(greeting.data_endpoint);
  if (!told || !channel_->set_data_endpoint({node().host, told->port})) return false;
  cut_offs_ = 0;
  step([&](MonoTime now) { session_.go_online(now, greeting, actions_); });
  return true;
}

}  // namespace headrace::client
