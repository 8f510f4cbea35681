#include "nodes/runtime/loop.h"

#include <algorithm>
#include <utility>

#include "core/base/timers/calls.h"
#include "core/router/hello_refusal.h"
#include "nodes/threads/clock.h"
#include "nodes/threads/interrupt.h"
#include "nodes/threads/thread.h"

namespace headrace::runtime {

namespace {

constexpr Millis kHeldUp{500};         // later than that it was not the others who were silent
// A secure leaf loses the frames that it has not read when its connection ends.
constexpr Millis kLeavesReadWithin{100};
constexpr Millis kSlowIteration{50};
constexpr unsigned kTicksPutOff = 20;  // turns for which a flood of frames may delay the timers
constexpr Millis kConditionEvery{10};  // conditions may depend on other threads
// libzmq reads so many bytes at once, and leaves small frames there: who keeps one keeps them all. So
// those are copied, as events may wait for long.
constexpr std::size_t kReadAtOnce = 8192;

}  // namespace

Loop::Loop(LoopParts parts)
    : parts_(std::move(parts)),
      inbox_([this] { parts_.transport.wake(); }),
      network_(parts_.transport, parts_.setup.place, parts_.note),
      discovery_(discovery_options(parts_), discovery_hooks(), new_seed()),
      identities_(parts_.note),
      calls_(parts_.done),
      jobs_(parts_.setup.identity.id, now_, peer_, calls_),
      events_({parts_.plane, parts_.durables, parts_.callbacks, parts_.note,
               [this](std::function<void()> task) { post([task = std::move(task)](Loop&) { task(); }); },
               [this] { again_ = true; }},
              now_, peer_) {}

Loop::~Loop() { join(Millis{0}); }

Result<void> Loop::open(std::unique_ptr<Storage> storage, Incarnation incarnation) {
  storage_ = std::move(storage);
  if (const auto make_hosting = parts_.setup.internal.make_hosting; make_hosting != nullptr) {
    hosting_ = make_hosting({parts_.setup, parts_.board, parts_.note, [this](std::function<void()> task) {
                               post([task = std::move(task)](Loop&) { task(); });
                             }});
    hosted_ = hosting_->hosted();
  }
  now_ = now();
  if (auto begun = begin_life(incarnation); !begun) return begun;
  members_.publish(*peer_, now_);  // nobody finds a node that does not know itself
  return {};
}

Result<void> Loop::start() {
  now_ = now();  // Loading the store may have taken long.
  members_.on_first_beacon(now_.mono);
  discovery_.start(now_.mono);
  network_.start(now_.mono);
  for (auto& thread : threads_) {
    auto started = start_thread("hr-loop", [this] { run(); });
    if (!started) return fail(started.error());
    thread = std::move(*started);
    if (!parts_.setup.internal.callbacks_on_loop) break;
  }
  return {};
}

bool Loop::call(Waiter waiter, BeginCall begin) {
  return inbox_.push(Submission{std::move(waiter), std::move(begin)});
}

bool Loop::add(Waiter waiter, NewJob job) { return inbox_.push(PlainAdd{std::move(waiter), std::move(job)}); }

bool Loop::post(Task task) { return inbox_.push(Item(std::move(task))); }

bool Loop::wait_until(std::function<bool(Loop&)> condition, MonoTime deadline) {
  auto answer = std::make_shared<std::promise<bool>>();
  auto held = answer->get_future();
  return inbox_.push(Condition{std::move(condition), deadline, std::move(answer)}) &&
         wait_for(held) && held.get();
}

void Loop::join(Millis flush) {
  if (!started()) return;
  post([flush](Loop& loop) {
    loop.ending_ = true;
    loop.last_flush_ = flush;
  });
  for (auto& thread : threads_) {
    if (thread.joinable()) thread.join();
  }
}

void Loop::run() {
  while (lead_.take()) {
    std::unique_lock held(turn_);
    do {
      see_to_input();
      if (!ending_) wait_for_input();
    } while (!ending_ && run_lone(held));
    if (!held) continue;  // the other leads, and sees to it
    finish();
    lead_.end();
  }
}

// The callback of a single event, if nothing else waits: before all else that the input gives to do,
// as somebody may wait for its answer. False if this thread has lost the lead over it, and with it
// the turn.
bool Loop::run_lone(std::unique_lock<std::mutex>& held) {
  const auto id = parts_.plane.take_lone();
  if (!id) return true;
  if (more_ || !lead_.go_out()) {
    parts_.schedule(*id);
    return true;
  }
  parts_.plane.lend();
  lent_ = true;
  held.unlock();
  parts_.run_here(*id);
  if (lead_.come_back()) held.lock();
  return held.owns_lock();
}

void Loop::wait_for_input() {
  slept_at_ = mono_now();
  if (slept_at_ - now_.mono > kSlowIteration) ++slow_iterations_;
  if (const auto took = slept_at_ - now_.mono; peer_ && took > kHeldUp) {
    now_ = now();
    peer_->held_up(now_, took);
    parts_.board.held_up(took);
  }
  const bool rest = !std::exchange(again_, false) && inbox_.sleep();
  const bool asleep = parts_.plane.before_sleep() && rest;
  due_ = asleep ? std::max(next_deadline(), slept_at_) : slept_at_;
  jobs_.pauses().on_loop(slept_at_, due_);
  awake_ = false;
  const auto [knocks, beacon, second_beacon] = discovery_.fds();
  parts_.transport.watch(std::array{knocks, beacon, second_beacon, links_ ? links_->addresses().fd() : -1});
  const auto turn =
      parts_.transport.poll(due_ == kNever ? std::chrono::hours(1) : due_ - slept_at_, *this);
  woke_up();
  more_ = turn.more;
  again_ |= more_;
}

void Loop::see_to_input() {
  if (std::exchange(lent_, false)) parts_.plane.after_sleep();
  if (is_fenced()) {
    ending_ = true;
    return;
  }
  take_own_frames();
  begin_later();
  take_inbox();
  if (!more_ || ++ticks_put_off_ >= kTicksPutOff) tick();
  parts_.plane.flush(emit_, parts_.transport.take_spare());
  if (hosting_) end_hosting_turn();
  if (peer_) {
    if (storage_) peer_->set_room(storage_->store().room(), storage_->store().spare_bytes());
    auto output = peer_->end_turn(now_);
    if (!is_fenced()) carry_out(std::move(output));
  }
  if (is_fenced()) {
    ending_ = true;
    return;
  }
  flush();
  again_ |= jobs_.follow_overrun();
  if (life_ends_) live_on();
  check_conditions();
}

void Loop::send_events() {
  const std::unique_lock held(turn_, std::try_to_lock);
  const bool sent = held && parts_.plane.send_few(emit_);
  if (held && lent_) return;  // it looks for more when it comes back
  if (!sent || parts_.plane.next_timer() < due_) parts_.transport.wake();
}

MonoTime Loop::next_deadline() const {
  auto next = std::min({parts_.plane.next_timer(), open_again_at_, discovery_.next(), network_.next_timer()});
  if (peer_) next = std::min({next, peer_->next_timer(now_), peer_->next_sample(), links_->next_timer()});
  if (peer_) next = std::min(next, members_.next_timer(*peer_));
  if (hosting_) next = std::min(next, hosting_->next_timer());
  if (!conditions_.empty()) next = std::min(next, now_.mono + kConditionEvery);
  for (const auto& call : later_) next = std::min(next, call.waiter.begin_at);
  return next;
}

// The first thing after a wait: what comes in needs to wake nobody, and whoever is late himself
// blames nobody else.
void Loop::woke_up() {
  if (std::exchange(awake_, true)) return;
  parts_.plane.after_sleep();
  now_ = now();
  jobs_.pauses().on_loop(now_.mono, now_.mono);
  if (const Nanos slept = jobs_.pauses().notice_suspend(now_.mono); peer_ && slept > Nanos{}) peer_->on_suspend(slept);
  if (peer_ && now_.mono > due_ && now_.mono - due_ > kHeldUp) {
    peer_->held_up(now_, now_.mono - due_);
    parts_.board.held_up(now_.mono - due_);
  }
}

void Loop::on_frame(wire::Lane lane, const transport::RoutingId& from, transport::Frame frame,
                    const transport::Origin& origin) {
  woke_up();
  if (!peer_) {
    const bool tells_cause = from.is_client() && down_.code == Code::kStore;
    if (auto refusal = tells_cause ? refuse_hello(frame.bytes(), down_) : std::nullopt)
      static_cast<void>(parts_.transport.reply(from, *refusal));
    return;
  }
  const auto client = from.is_client() ? from.raw() : BytesView{};
  const auto& identity = identities_.of(origin);
  if (lane == wire::Lane::kData && frame.size() < kReadAtOnce / 2) {
    const auto copy = std::make_shared<const Bytes>(frame.bytes());
    return peer_->on_frame(now_, lane, client, *copy, copy, identity);
  }
  const auto hold = std::make_shared<const transport::Frame>(std::move(frame));
  peer_->on_frame(now_, lane, client, hold->bytes(), hold, identity, [&hold] { return hold->peer_address(); });
}

void Loop::on_room(transport::LinkId link, wire::Lane lane) {
  woke_up();
  if (!links_ || is_fenced()) return;
  if (const auto node = links_->on_room(link, lane)) parts_.plane.on_room(*node);
}

void Loop::on_ended(const transport::RoutingId& peer) {
  woke_up();
  if (peer_ && peer.is_client()) peer_->on_connection_closed(now_, peer.raw());
  const auto node = peer.node();
  const auto endpoint = node && links_ ? links_->endpoint_of(*node) : std::nullopt;
  if (endpoint) discovery_.ended(*node, *endpoint, now_.mono);
}

void Loop::on_answered(transport::LinkId link) {
  if (links_) links_->on_answered(link);
}

// What this node said to itself in the last turn.
void Loop::take_own_frames() {
  for (const auto lane : {wire::Lane::kControl, wire::Lane::kData}) {
    auto& mail = own_mail_[static_cast<std::size_t>(lane)];
    if (!peer_ || !mail || mail->empty()) continue;
    std::vector<std::shared_ptr<const Bytes>> frames;
    while (!mail->empty()) frames.push_back(std::make_shared<const Bytes>(mail->take()));
    for (const auto& frame : frames) peer_->on_frame(now_, lane, {}, *frame, frame);
  }
}

void Loop::take_inbox() {
  inbox_.take(items_);
  for (auto& item : items_) {
    if (!std::holds_alternative<PlainAdd>(item)) begin_adds();
    std::visit([this](auto& what) { take(what); }, item);
  }
  begin_adds();
  items_.clear();
}

void Loop::take(PlainAdd& add) {
  if (!peer_) return calls_.answer(std::move(add.waiter), fail(down_));
  if (!adds_.takes(add.job)) begin_adds();
  if (adders_.size() == 1) adders_.reserve(adds_.most());
  adders_.push_back(std::move(add.waiter));
  adds_.push(std::move(add.job));
}

void Loop::begin_adds() {
  if (adders_.empty()) return;
  // With a store of its own the node always knows in the end.
  const auto deadline = parts_.setup.keeps() ? Deadline() : Deadline::from_progress(now_.mono, timers::kCallTimeout);
  peer_->ask(now_, calls_.open(std::exchange(adders_, {})), adds_.take(), deadline);
}

void Loop::take(Submission& call) {
  if (call.waiter.begin_at > now_.mono) return later_.push_back(std::move(call));
  if (!peer_) return calls_.answer(std::move(call.waiter), fail(down_));
  call.begin(*peer_, now_, calls_.open(std::move(call.waiter)));
}

void Loop::begin_later() {
  if (later_.empty()) return;
  std::vector<Submission> calls;
  calls.swap(later_);
  for (auto& call : calls) take(call);
}

void Loop::take(JobEnded& ended) {
  if (peer_) jobs_.runs().ended(now_, *peer_, std::move(ended));
}

void Loop::take(Committed& committed) {
  if (committed.era != era_ || !peer_) return;
  if (committed.report.failed) {
    life_ends_ = std::move(committed.report.failed);
    return;
  }
  through_ = committed.report.through;
  peer_->on_commit(now_, committed.report.written, committed.report.synced);
  submit_reads();
}

void Loop::take(ReadDone& done) {
  if (done.era != era_ || !peer_) return;
  for (const auto& continuation : done.continuations) peer_->on_read(now_, continuation);
}

void Loop::take(StoreFailed& failed) {
  if (failed.era == era_ && peer_) life_ends_ = std::move(failed.error);
}

void Loop::tick() {
  ticks_put_off_ = 0;
  if (!peer_ && now_.mono >= open_again_at_) live_on();
  if (peer_ && now_.mono >= look_at_handshakes_) {
    look_at_handshakes_ = now_.mono + Millis{500};
    for (const NodeId& node : links_->connecting_to(wire::Lane::kControl)) peer_->on_connecting(now_, node);
    peer_->set_connecting_data_lanes(links_->connecting_to(wire::Lane::kData));
    if (peer_->awaits_first_answer()) peer_->set_time_to_connect(time_to_connect());
  }
  if (peer_ && now_.mono >= peer_->next_timer(now_)) peer_->tick(now_);
  if (now_.mono >= parts_.plane.next_timer()) parts_.plane.tick(now_.mono);
  if (links_ && !is_fenced()) {
    for (const NodeId& node : links_->follow_addresses(now_.mono)) parts_.plane.on_room(node);
  }
  if (links_) links_->sweep(now_.mono);
  discovery_.tick(now_.mono, peer_ ? peer_->live_members() : 1);
  if (!network_.tick(now_.mono) || !peer_) return;
  peer_->on_moved(now_, network_.place());
  links_->addresses().on_interfaces_changed(now_.mono);
}

void Loop::metrics(MetricList& out) const {
  out.counter("headrace_loop_slow_iterations_total", slow_iterations_,
              "Iterations of the event loop that took more than 50 ms and delayed all other work.");
  parts_.transport.metrics(out);
  parts_.plane.metrics(out);
  parts_.board.metrics(out);
  discovery_.metrics(out);
  links_->metrics(out);
  if (storage_) storage_->metrics(out);
  if (hosting_) hosting_->metrics(out);
  if (const auto& of_daemon = parts_.setup.internal.service.metrics) of_daemon(out);
}

void Loop::check_conditions() {
  std::erase_if(conditions_, [this](const Condition& condition) {
    const bool holds = condition.holds(*this);
    if (!holds && now_.mono < condition.deadline) return false;
    condition.answer->set_value(holds);
    return true;
  });
}

void Loop::finish() {
  const Error closed{Code::kClosed, "the node is closed"};
  inbox_.close();
  inbox_.take(items_);
  for (auto& item : items_) {
    if (auto* call = std::get_if<Submission>(&item))
      calls_.answer(std::move(call->waiter), fail(closed));
    if (auto* add = std::get_if<PlainAdd>(&item)) calls_.answer(std::move(add->waiter), fail(closed));
    if (auto* condition = std::get_if<Condition>(&item)) take(*condition);
  }
  for (auto& call : later_) calls_.answer(std::move(call.waiter), fail(closed));
  for (auto& condition : conditions_) condition.answer->set_value(false);
  calls_.end(peer_ ? peer_->abandon(closed) : std::vector<AnswerCall>{}, closed);
  calls_.flush();
  discovery_.stop();
  if (hosting_) hosting_->close();
  parts_.transport.close(last_flush_);
  events_.unbind();
  peer_.reset();
  links_.reset();
  storage_.reset();
}

// --- For tasks.

void Loop::resign() {
  if (hosting_) hosting_->resign();
}

void Loop::leave() {
  discovery_.stop();
  if (!peer_) return;
  if (peer_->live_leaves() > 0) linger_until_ = now_.mono + kLeavesReadWithin;
  peer_->leave(now_);
}

void Loop::cancel_call(CallNumber call) {
  if (peer_) peer_->forget_call(call);
  calls_.answer({call, fail(Code::kClosed, "the call was cancelled")});
}

}  // namespace headrace::runtime
