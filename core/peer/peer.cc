#include "core/peer/peer.h"

#include <algorithm>

#include "core/base/check.h"
#include "core/context/contacts.h"
#include "core/engine/store_engine.h"
#include "core/peer/node_service.h"
#include "core/peer/progress_watch.h"
#include "core/store/meta.h"

namespace headrace {
namespace {

constexpr std::size_t kIdBytes = 16;

// A host writes the row again, so an unreadable row must not prevent the start.
std::optional<HostedSet> read_used_set(const Snapshot& store) {
  const Bytes row = meta::used_set(store).value_or(Bytes{});
  if (row.size() <= kIdBytes) return {};
  return HostedSet{NodeId::from_raw(row.substr(0, kIdBytes)), row.substr(kIdBytes)};
}

// A member has no link to a node that is down. A leaf keeps that link, but only to greet the store.
bool is_for_absent_store(const NodeContext& node, const Action& action) {
  const auto* send = std::get_if<Send>(&action);
  if (send == nullptr || node.is_live(send->to)) return false;
  wire::Reader in(send->message);
  in.array(UINT32_MAX);
  return !wire::is_leaf_kind(static_cast<wire::Kind>(in.u64(UINT8_MAX)));
}

}  // namespace

Peer::Peer(PeerConfig config, EventPort& events)
    : node_(std::move(config), events),
      intake_(node_.config.incarnation, node_.receipts, node_.config.parallel, node_.config.supervision,
              job::NodeLimits(node_.config.tags)) {
  intake_.find_contacts_by([this](const NodeId& node) { return contact_of(node_.membership, node); });
}

Peer::~Peer() = default;

Result<void> Peer::open(const Now& now, const Snapshot* store) {
  HEADRACE_CHECK(node_.config.has_store == (store != nullptr));
  node_.opened = at(now).mono;
  bool is_new = false;
  if (store != nullptr) {
    const auto last = meta::commits(*store);
    if (!last) return fail(last.error());
    is_new = *last == 0;
    stored_set_ = read_used_set(*store);
    turn_ = Turn(now, *last);
    meta::touch(turn_.batch(Level::kDisk));
    gate_.hold_until_synced(turn_.commit());
    auto engine = std::make_unique<StoreEngine>(node_, router_, intake_);
    if (auto opened = engine->open(*store); !opened) return opened;
    engine_ = std::move(engine);
  }
  progress_ = std::make_unique<progress::ProgressWatch>(node_, router_, intake_, engine_ ? &engine_->parts() : nullptr);
  service_ = std::make_unique<NodeService>(NodeService::Parts{
      node_, router_, intake_, this->store(), *progress_, revocations_,
      [this] { return members(turn_); }, [this](MetricList& out) { metrics(out); }});
  router_.open(engine_.get(), {stored_set_, is_new});
  if (!is_superseded()) node_.membership.start(now.mono);
  publish_advert();
  service_->sample_activity();
  return {};
}

void Peer::on_commit(const Now&, CommitNumber written, CommitNumber synced) {
  gate_.reach({written, synced});
}

void Peer::set_room(bool room, std::uint64_t spare_bytes) {
  if (engine_) engine_->set_room(room, spare_bytes);
}

void Peer::set_hosted(const Now& now, std::optional<HostedSet> set) {
  at(now);
  node_.config.hosted = std::move(set);
  node_.renew_advert();
  router_.review_owner();
  if (engine_) engine_->report_retired_set();
}

void Peer::store_used_set() {
  const auto& set = router_.used_set().get();
  if (set == stored_set_) return;
  stored_set_ = set;
  meta::set_used_set(turn_.batch(Level::kDisk), set ? Bytes(set->id.raw()) + set->name : Bytes{});
}

void Peer::on_read(const Now& now, const Continuation& continuation) { continuation(at(now)); }

void Peer::on_job_ended(const Now& now, job::RunId run, JobEnd end, Nanos took) {
  intake_.ended(at(now), run, std::move(end), took);
}

void Peer::on_job_notes(const Now& now, job::RunId run, job::Notes newer, std::uint64_t serial) {
  intake_.note(at(now), run, std::move(newer), serial);
}

void Peer::on_refused(const Now& now, const NodeId& node) {
  node_.membership.link_refused(now.mono, node);
  if (engine_) engine_->parts().owner->consumers().on_refused(now, node);
}

void Peer::on_connection_closed(const Now& now, BytesView client) {
  const auto leaf = node_.membership.leaves().on_closed(now.mono, client);
  if (leaf) engine_->parts().owner->consumers().on_refused(now, *leaf);
}

void Peer::on_heard_of(const Now& now, const NodeId& node, const std::string& endpoint) {
  node_.membership.heard_of(now.mono, node, endpoint);
}

void Peer::on_moved(const Now& now, const wire::Description& about) {
  node_.config.control_endpoint = about.control_endpoint;
  node_.config.data_endpoint = about.data_endpoint;
  node_.members_changed = true;
  node_.membership.moved(now.mono, about);
}

void Peer::held_up(const Now& now, Nanos duration) {
  node_.membership.held_up(now.mono, duration);
  intake_.held_up();
  progress_->held_up(duration);
  if (engine_) engine_->held_up(duration);
}

void Peer::tick(const Now& now) {
  if (node_.config.is_leaf()) node_.membership.set_clock(now.wall.time_since_epoch() - now.mono.time_since_epoch());
  node_.membership.tick(now.mono);
  intake_.tick(at(now));
  if (engine_) engine_->tick();
  router_.tick();
}

job::ConsumerNumber Peer::add_consumer(const Now&, job::ConsumerConfig config) {
  node_.renew_advert();
  return intake_.add_consumer(std::move(config));
}

void Peer::stop_consumer(const Now& now, job::ConsumerNumber consumer) {
  node_.renew_advert();
  intake_.stop_consumer(at(now), consumer);
}

void Peer::set_registrations(const Now&, Bytes registrations) {
  registrations_ = std::move(registrations);
  node_.renew_advert();
}

void Peer::follow_listening() {
  const bool hears = node_.events.hears_jobs();
  if (std::exchange(node_.hears_jobs, hears) == hears) return;
  node_.renew_advert();
  if (engine_) engine_->parts().owner->notifier().set_listening(node_.config.id, hears);
}

void Peer::send_event_control(const NodeId& to, Bytes message) {
  turn_.act(Send{to, wire::Lane::kControl, std::move(message)});
}

// --- Callbacks of durable registrations.

void Peer::attend(const std::string& name, bool there) {
  engine_->parts().relay->inbox(name).set_present(there);
}

void Peer::on_rows_handled(const std::string& name, std::uint64_t count, std::optional<std::string> error,
                           bool give_up) {
  engine_->parts().relay->inbox(name).handled(count, std::move(error), give_up);
}

void Peer::hear_plain(const Now& now, CallNumber number, const std::string& name, BytesView row) {
  engine_->parts().relay->hear_plain(at(now), name, row);
  router_.close_call(router_.pending_calls().open({Caller::Kind::kProgram, number}, kNever), Nothing{}, turn_.after(Level::kOs));
}

// --- Closing.

void Peer::stop_consuming(const Now& now) {
  node_.closing = true;
  node_.renew_advert();
  intake_.stop_all(at(now));
  if (engine_) engine_->stop_consuming();
}

void Peer::not_started(const Now& now, const std::vector<job::RunId>& runs) {
  intake_.not_started(at(now), runs);
}

bool Peer::idle() const { return intake_.idle() && (!engine_ || store()->relay->callbacks_idle()); }

bool Peer::relayed(const Now&) const { return !engine_ || engine_->relayed(); }

bool Peer::inboxes_empty(const Now&) const { return !engine_ || (engine_->relayed() && store()->relay->inboxes_idle()); }

bool Peer::knows_consumers(const Now& now) const { return !engine_ || engine_->knows_consumers(now); }

void Peer::leave(const Now& now) {
  intake_.give_up_runs(at(now));
  if (engine_) engine_->leave();
  node_.membership.leave(now.mono);
}

std::vector<AnswerCall> Peer::abandon(const Error& why) {
  for (auto& [after, action] : turn_.end().actions) gate_.add(std::move(action), after);
  std::vector<AnswerCall> answers = gate_.abandon(why);
  router_.abandon(why, answers);
  return answers;
}

// --- The end of a turn.

// What waited for a commit goes on: before the turn ends, so that what comes of it leaves with it.
void Peer::resume() {
  std::vector<Continuation> due;
  later_.pass(gate_.reached(), [&](Continuation continuation) { due.push_back(std::move(continuation)); });
  for (const auto& continuation : due) continuation(turn_);
}

TurnOutput Peer::end_turn(const Now& now) {
  at(now);
  resume();
  follow_listening();
  host_report_.end_turn();
  const bool advert_due = now.mono >= node_.advert_at;
  if (advert_due) publish_advert();
  follow_membership();
  leaf_service_.end_turn(advert_due || node_.members_changed);
  revocations_.end_turn();
  router_.end_turn(node_.members_changed || was_ready_ != node_.membership.ready());
  declarations_.end_turn(!node_.closing && !(engine_ && store()->retired));
  intake_.end_turn(turn_);
  store_used_set();
  if (engine_) engine_->end_turn(gate_.is_open());
  progress_->end_turn(gate_.reached().synced);
  if (now.mono >= service_->next_sample()) service_->sample_activity();

  if (std::exchange(node_.members_changed, false)) turn_.act(MembersChanged{});
  if (!was_ready_ && ready()) {
    was_ready_ = true;
    turn_.act(ReadyNow{});
  }
  auto turn = turn_.end();
  resumes_ = false;
  for (auto& [after, continuation] : turn.later) {
    resumes_ = resumes_ || after.met(gate_.reached());
    later_.add(after, std::move(continuation));
  }
  for (auto& [after, action] : turn.actions) {
    if (node_.config.is_leaf() && is_for_absent_store(node_, action)) continue;
    const auto* reach = std::get_if<Reach>(&action);
    if (reach != nullptr && !reach->moved) gate_.forget_mail(reach->node);
    if (const auto* unreach = std::get_if<Unreach>(&action)) gate_.forget_mail(unreach->node);
    gate_.add(std::move(action), after);
  }
  for (auto& commit : turn.commits) meta::set_commits(commit.batch, commit.number);
  if (!turn.commits.empty()) progress_->submitted(turn.commits.back().number, gate_.reached().synced);
  TurnOutput output{std::move(turn.commits), std::move(turn.reads), {}};
  turn_.reuse(std::move(turn));
  gate_.release(output.actions);
  return output;
}

MonoTime Peer::next_timer(const Now& now) const {
  if (resumes_ || node_.advert_at <= now.mono) return now.mono;
  return std::min({node_.membership.next_timer(), intake_.next_timer(), router_.next_timer(), node_.advert_at,
                   std::max(declarations_.next_timer(), now.mono), revocations_.next_timer(),
                   engine_ ? engine_->next_timer(now) : kNever});
}

MonoTime Peer::next_sample() const {
  return std::min({service_->next_sample(), progress_->next_look(), engine_ ? engine_->next_sample() : kNever});
}

// --- What it knows.

call::ProgressReport Peer::progress() const { return progress_->report(); }

bool Peer::is_superseded() const { return engine_ && engine_->is_superseded(); }

const StoreParts* Peer::store() const { return engine_ ? &engine_->parts() : nullptr; }

const job::JobOwner* Peer::owner() const { return engine_ ? store()->owner.get() : nullptr; }

void Peer::metrics(MetricList& out) const {
  out.counter("headrace_frames_malformed_total", bad_frames_,
              "Incoming frames and messages that could not be decoded.");
  out.counter("headrace_messages_unknown_total", unknown_kinds_,
              "Incoming messages of an unknown kind.");
  out.counter("headrace_messages_misdirected_total", strange_mail_,
              "Incoming messages for another cluster, node, incarnation or protocol version, or from no member.");
  out.gauge("headrace_clock_skew_seconds", static_cast<std::uint64_t>(member_details_.own_clock_skew() / std::chrono::seconds{1}),
            "How far this node's clock is from the clocks of most other nodes with a data directory.");
  node_.membership.metrics(out);
  leaf_service_.metrics(out);
  progress_->metrics(out);
  intake_.metrics(out);
  router_.metrics(out);
  if (engine_) engine_->metrics(out);
  if (node_.config.other_metrics) node_.config.other_metrics(out);
}

}  // namespace headrace
