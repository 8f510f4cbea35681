// The client's thread: sends what is ready, takes what comes, looks at what is due.
#include <algorithm>

#include "core/value/value_codec.h"
#include "core/wire/kinds.h"
#include "headrace/limits/fields.h"
#include "nodes/client/connection.h"
#include "transport/system/thread.h"

namespace headrace::client {
namespace {

constexpr Millis kBlocked{2};       // then a full lane is tried again
constexpr Millis kLongest{60'000};  // of one wait
constexpr unsigned kPutOff = 30;    // repeats of a call

Result<Answer> answer_to(const call::Any& call, BytesView body) {
  const auto now = std::chrono::floor<Micros>(std::chrono::system_clock::now());
  return std::visit(
      [&](const auto& question) -> Result<Answer> {
        typename std::decay_t<decltype(question)>::Answer answer;
        if (!call::from_body(body, {limits::kResultBytes, now}, answer)) return fail(malformed_answer());
        if constexpr (std::is_same_v<decltype(question), const call::AddJobs&>) {
          if (answer.ids.size() != question.jobs.size()) return fail(malformed_answer());
        }
        return Answer(std::move(answer));
      },
      call);
}

}  // namespace

void Connection::run() {
  for (;;) {
    if (has_fallbacks()) {
      keep_a_node();
    } else if (!online_) {
      dial_if_in_use();
    }
    const bool all = flush();
    const auto wait = all || !(online_ || hello_deadline_) ? until_due() : kBlocked;
    {
      const std::lock_guard lock(mutex_);
      if (closing_) break;
    }
    auto frame = channel_.recv(wait);
    if (!frame) {
      on_broken();
    } else if (*frame) {
      take(**frame);
    }
    if (const auto* why = has_fallbacks() ? nullptr : channel_->refusal()) on_refused(*why);
    if (hello_deadline_ && Steady::now() >= *hello_deadline_) end_unsent(silent_node());
    on_time();
  }
  on_end();
  search_.reset();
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
        if (lane(which).empty()) break;
        frame = lane(which).take();
      }
      if (channel_->send(which, frame, Millis{0})) continue;
      const std::lock_guard lock(mutex_);
      lane(which).put_back(std::move(frame));
      all = false;
      break;
    }
  }
  return all;
}

Millis Connection::until_due() {
  const std::lock_guard lock(mutex_);
  auto next = Steady::now() + kLongest;
  if (!due_.empty()) next = std::min(next, due_.top().first);
  if (!joining_.jobs.empty()) next = std::min(next, std::max(joining_.send_at, Steady::now()));
  if (says_hello()) next = std::min(next, hello_at_ + kRepeat);
  if (has_fallbacks() && !search_) next = std::min(next, next_search());
  if (adds_.repeat_at() < to_mono(next)) next = Steady::time_point{adds_.repeat_at().time_since_epoch()};
  if (!pending_.empty() || !subscriptions_.empty()) {
    next = std::min(next, (online_ ? alive_at_ : Steady::now()) + kRepeat);
  }
  return std::max(Millis{0}, std::chrono::ceil<Millis>(next - Steady::now()));
}

void Connection::take(const transport::Frame& frame) {
  wire::FrameReader reader(frame.bytes());
  if (reader.head().version != wire::kProtocolVersion) return;
  const bool from_node = online_ && reader.head().sender == hello_.id;
  if (from_node) unheard_since_.reset();
  while (const auto message = reader.next()) {
    wire::Reader in(*message);
    in.array(UINT32_MAX);
    const auto kind = in.u64();
    if (kind == wire::number(wire::Kind::kAnswer)) {
      wire::AnswerMessage reply;
      if (decode(in, reply)) on_reply(reply, from_node);
    } else if (!from_node) {
      continue;  // of another node that had this address
    } else if (kind == wire::number(wire::Kind::kBlob)) {
      wire::BlobPiece piece;
      if (decode(in, piece)) blobs_.add(piece);
      piece_at_ = Steady::now();
    } else if (kind == wire::number(wire::Kind::kWaitCause)) {
      wire::WaitCause cause;
      if (!decode(in, cause)) continue;
      const std::lock_guard lock(mutex_);
      if (const auto at = pending_.find(cause.call); at != pending_.end()) at->second.wait_cause = cause.text;
    } else if (kind == wire::number(wire::Kind::kClientEvent)) {
      wire::ClientEventMessage event;
      if (decode(in, event)) on_event(event);
    }
  }
}

std::optional<Bytes> Connection::whole(const wire::PayloadRef& ref) {
  if (ref.blob == 0) return Bytes(ref.inlined);
  return blobs_.take(ref.blob);
}

void Connection::on_reply(const wire::AnswerMessage& reply, bool from_node) {
  auto body = whole(reply.body);
  if (!body) return;  // a piece was lost: as if it had not been answered
  if (reply.call == hello_call_) {
    Greeting hello;
    if (reply.code == 0 && call::from_body(*body, {}, hello)) on_hello(hello);
    return;
  }
  const auto answer_for = [&](const call::Any& call) -> Result<Answer> {
    if (reply.code == 0) return answer_to(call, *body);
    return fail(static_cast<Code>(reply.code), std::string(reply.message));
  };
  Request request;
  std::optional<Result<Answer>> answer;
  {
    const std::lock_guard lock(mutex_);
    const auto at = pending_.find(reply.call);
    if (!from_node || at == pending_.end()) return;
    stalls_.on_answered(at->second.request.call);
    if (at->second.request.in_rounds) {
      answer = answer_for(at->second.request.call);
      if (begin_next_round(reply.call, at->second, *answer)) return;
    }
    adds_.answered(to_mono(Steady::now()), reply.call);
    request = std::move(remove(at).request);
  }
  call::joined_add(request.call) != nullptr ? room_.notify_all() : room_.notify_one();
  tell(request.done, answer ? std::move(*answer) : answer_for(request.call));
}

void Connection::on_event(const wire::ClientEventMessage& event) {
  auto payload = whole(event.payload);
  std::shared_ptr<EventQueue> queue;
  {
    const std::lock_guard lock(mutex_);
    const auto at = subscriptions_.find(event.subscription);
    if (at == subscriptions_.end()) return;
    queue = at->second.queue;
  }
  auto params = decode_params(event.params);
  if (!payload || !params) return queue->drop();
  const auto bytes =
      event.topic.size() + event.params.size() + payload->size() + event.headers.size() +
      sizeof(ClientEvent);
  queue->push({std::string(event.topic), std::move(*params), std::move(*payload), event.node,
               event.id, event.time, event.seq, decode_headers(event.headers)},
              bytes);
}

// The node's answer to a hello: of the same life, then nothing has changed; or of another.
void Connection::on_hello(const Greeting& hello) {
  if (dialing_.on_demand) {
    if (auto ours = check_cluster(hello); !ours) return end_unsent(ours.error());
  }
  Ended ended;
  {
    std::unique_lock lock(mutex_);
    hello_call_ = 0;
    if (online_ && hello.id == hello_.id && hello.incarnation == hello_.incarnation) {
      follow_owner(hello);
      judge_node(ended);
      lock.unlock();
      return finish(ended);
    }
    // Its two ROUTERs are bound to one interface: it is reached for data where it was for control.
    const auto told = transport::Endpoint::parse(hello.data_endpoint);
    if (!told || !channel_->set_data_endpoint({node().host, told->port})) return;
    if (hello.id != hello_.id) {
      end_changes_for_other_owners(hello, ended);
    } else if (!hello.owner.is_zero()) {
      // The node has restarted. It knows its own store, but not what an earlier owner has got.
      const auto went_elsewhere = [&](const Pending& pending) {
        return call::changes(pending.request.call) && !pending.parked && !pending.owner.is_zero() &&
               pending.owner != hello.id && pending.owner != hello.owner;
      };
      end_sent(went_elsewhere, "node " + hello.name + " has restarted with another owner", ended);
    }
    // A released node would ignore these calls, or would apply an outbox call to its own outbox.
    for (auto at = pending_.begin(); at != pending_.end();) {
      const auto here = at++;
      const call::Need* need = call::need_of(here->second.request.call);
      if (need == nullptr || supports(hello.level(), need->feature)) continue;
      auto why = call::needs_upgrade(hello.name, hello.level(), *need);
      if (here->second.sent) why = given_up(here->second, why.message);
      ended.emplace_back(remove(here).request.done, std::move(why));
    }
    online_ = false;  // So that nothing is sent before send_all_again().
    end_joining();
    if (!supports(hello.level(), Feature::kJoinedAdds)) split_joined_adds();
    hello_ = hello;
    owner_away_since_.reset();
    stalls_.on_moved(Steady::now());
    judge_node(ended);
    online_ = true;
    hello_deadline_.reset();
    cut_offs_ = 0;
    for (auto& builder : lanes_) {
      builder.clear();
      builder.set_head({wire::kProtocolVersion,
                        wire::cluster_hash(hello.cluster),
                        {},
                        0,
                        hello.id,
                        hello.incarnation});
    }
    send_all_again();
  }
  finish(ended);
}

void Connection::send_all_again() {
  alive_at_ = Steady::now();
  for (const auto& [number, subscribed] : subscriptions_) send_subscription(number, subscribed);
  std::vector<std::uint64_t> numbers;  // in the order of the calls
  numbers.reserve(pending_.size());
  for (const auto& [number, pending] : pending_) {
    if (!adds_.has(number)) numbers.push_back(number);
  }
  std::sort(numbers.begin(), numbers.end());
  adds_.start_over();
  send_adds();
  for (const auto number : numbers) send(number, pending_.at(number));
}

// The connection is gone, and with it what was under way. The channel to a single endpoint dials
// on by itself, as long as the client is in use.
void Connection::on_broken() {
  if (std::exchange(hello_deadline_, std::nullopt) && !tries_again()) end_unsent(crowded_node());
  Ended ended;
  {
    const std::lock_guard lock(mutex_);
    online_ = false;
    end_joining();
    hello_at_ = {};
    drained_.notify_all();
    for (auto& [number, pending] : pending_) ++pending.breaks;
    for (auto& builder : lanes_) builder.clear();
    end_sent([](const Pending& pending) { return !pending.request.repeatable(); },
             "the connection to the node at " + node().text() + " broke", ended);
  }
  finish(ended);
  if (has_fallbacks()) channel_.exchange(nullptr);
}

// Waiting would not help, for example after the credential has been revoked. The channel keeps
// trying all the same, for later calls.
void Connection::on_refused(const Error& why) {
  Ended ended;
  {
    const std::lock_guard lock(mutex_);
    while (!pending_.empty()) {
      const auto error = given_up(pending_.begin()->second, why.message);
      ended.emplace_back(remove(pending_.begin()).request.done,
                         error.code == Code::kOutcomeUnknown ? error : why);
    }
    for (const auto& [number, subscribed] : std::exchange(subscriptions_, {})) subscribed.queue->close(why);
  }
  finish(ended);
}

void Connection::on_time() {
  Ended ended;
  {
    const std::lock_guard lock(mutex_);
    const auto now = Steady::now();
    bool silent = false;
    while (!due_.empty() && due_.top().first <= now) {
      const auto number = due_.top().second;
      due_.pop();
      look_at(now, number, silent, ended);
    }
    if (adds_.repeat_at() <= to_mono(now)) {
      // A lane that holds frames back needs no more of them.
      lane(wire::Lane::kData).empty() ? adds_.time_out() : adds_.keep_waiting(to_mono(now));
    }
    end_joining_if_due();
    send_adds();
    if ((says_hello() || silent) && now - hello_at_ >= kRepeat) say_hello(now);
    if (online_ && now - alive_at_ >= kRepeat) say_alive(now);
  }
  finish(ended);
}

// A call that was not answered: it is over, or asked again.
void Connection::look_at(Steady::time_point now, std::uint64_t number, bool& silent, Ended& ended) {
  const auto at = pending_.find(number);
  if (at == pending_.end() || at->second.due > now) return;
  Pending& pending = at->second;
  const auto& request = pending.request;
  if (now >= request.deadline) {
    const bool has_cause = (online_ || has_fallbacks()) && !pending.wait_cause.empty();
    const bool is_unwanted = online_ && is_refused() && is_held(pending);
    auto why = is_unwanted ? rule_.why_refused(hello_)
                           : why_late() + (has_cause ? ": " + pending.wait_cause : "");
    if (pending.breaks > 1) {
      why += "; the connection was closed " + std::to_string(pending.breaks) +
             " times, as happens when a node is at its limit of connections";
    }
    auto error = given_up(pending, why);
    if (is_unwanted && !pending.sent) error.code = Code::kUnreachable;
    watch_for_stall(now, pending);
    ended.emplace_back(request.done, std::move(error));
    remove(at);
    return;
  }
  if (std::exchange(pending.pauses, false)) {
    if (online_) send(number, pending);
    return set_due(number, pending, now + kRepeat + request.patience);
  }
  // A large answer may be on its way, over a slow link: asked again, the node would send it again.
  const bool comes = now - piece_at_ < kRepeat && pending.put_off++ < kPutOff;
  if (online_ && request.repeatable() && !comes) {
    silent = true;
    watch_for_stall(now, pending);
    // A lane that holds frames back needs no more of them.
    if (!adds_.has(number) && lane(pending.lane).empty()) send(number, pending);
  }
  set_due(number, pending, now + kRepeat + request.patience);
}

std::string Connection::why_late() const {
  if (has_fallbacks() && (!online_ || (search_ && (unheard_since_ || owner_away_since_)))) {
    std::string all;
    for (const auto& one : dialing_.nodes) all += (all.empty() ? "" : ", ") + one.text();
    return "none of the nodes at " + all + " answered in the time given";
  }
  return "the node at " + node().text() +
         (online_ ? " did not answer in the time given"
                  : " disconnected and did not reconnect before the timeout");
}

void Connection::end_sent(const std::function<bool(const Pending&)>& which, const std::string& why,
                          Ended& ended) {
  for (auto at = pending_.begin(); at != pending_.end();) {
    const auto here = at++;
    if (!here->second.sent || !which(here->second)) continue;
    ended.emplace_back(here->second.request.done, given_up(here->second, why));
    remove(here);
  }
}

Error Connection::given_up(const Pending& pending, const std::string& why) const {
  const auto& call = pending.request.call;
  if (!pending.sent) {
    return {online_ ? Code::kTimeout : Code::kUnreachable, why};
  } else if (const auto* add = std::get_if<call::AddJobs>(&call)) {
    return {Code::kOutcomeUnknown,
            "job " + add->jobs.front().id->hex() + " may or may not have been stored: " + why +
                "; add it again with the same id, which creates no duplicate"};
  } else if (const auto* change = std::get_if<call::ChangeSetting>(&call)) {
    return {Code::kOutcomeUnknown,
            "setting " + change->name + " may or may not have been changed: " + why +
                "; it is safe to repeat the change"};
  } else if (call::changes(call)) {
    return {Code::kOutcomeUnknown, "the change may or may not have been made: " + why};
  } else if (!pending.request.repeatable()) {
    return {Code::kOutcomeUnknown, "the event may or may not have been published: " + why};
  }
  return {online_ ? Code::kTimeout : Code::kUnreachable, why};
}

void Connection::tell(const Request::Done& done, Result<Answer> answer) const {
  const transport::ChildEndsHere forked;
  const runtime::SignalMask::Scope open(signals_);
  done(std::move(answer));
}

void Connection::finish(Ended& ended) {
  for (auto& [done, error] : ended) tell(done, fail(std::move(error)));
  if (!ended.empty()) room_.notify_all();
}

void Connection::on_end() {
  Ended ended;
  {
    const std::lock_guard lock(mutex_);
    end_joining();
    for (const auto& [number, pending] : pending_) {
      end_wait_at_node(number, pending);
      auto error = given_up(pending, "the client was closed");
      if (error.code != Code::kOutcomeUnknown) error.code = Code::kClosed;
      ended.emplace_back(pending.request.done, std::move(error));
    }
    pending_.clear();
    joined_adds_ = 0;
    adds_ = {};
    drained_.notify_all();
    for (const auto& [number, subscribed] : subscriptions_) subscribed.queue->close();
  }
  flush();
  finish(ended);
}

}  // namespace headrace::client
