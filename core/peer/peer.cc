#include "core/peer/peer.h"

#include <algorithm>

#include "core/base/check.h"
#include "core/job/job_owner.h"
#include "core/outbox/relay.h"
#include "core/peer/porter.h"
#include "core/schedule/scheduler.h"
#include "core/settings/shared_settings.h"
#include "core/store/meta.h"

namespace headrace {
namespace {

MembershipOptions membership_options(const PeerConfig& config) {
  MembershipOptions options;
  options.id = config.id;
  options.incarnation = config.incarnation;
  options.about.name = config.name;
  options.about.control_endpoint = config.control_endpoint;
  options.about.data_endpoint = config.data_endpoint;
  options.about.hosts = config.hosts;
  options.about.loopback = config.loopback;
  options.about.tags = config.tags;
  options.about.has_store = config.has_store;
  options.about.reopened = config.reopened;
  options.seeds = config.seeds;
  if (!config.has_store) options.owner = config.owner;
  options.remembered = config.remembered;
  return options;
}

}  // namespace

Peer::Peer(PeerConfig config, EventPort& events)
    : config_(std::move(config)),
      events_(events),
      random_(config_.seed),
      membership_(membership_options(config_), random_),
      intake_(config_.incarnation, config_.parallel),
      declared_(config_.id, config_.declared) {}

Peer::~Peer() = default;

Result<void> Peer::open(const Now& now, const Snapshot* store) {
  HEADRACE_CHECK(config_.has_store == (store != nullptr));
  opened_ = now.mono;
  if (store != nullptr) {
    const auto last = meta::commits(*store);
    if (!last) return fail(last.error());
    turn_ = Turn(now, *last);
    meta::set_format_version(turn_.batch(Level::kDisk), meta::kFormatVersion);
    gate_.hold_until_synced(turn_.commit());
    if (auto opened = open_settings(now, *store); !opened) return opened;
    if (auto opened = open_generation(now, *store); !opened) return opened;
    job::OwnerConfig owner{config_.id, config_.incarnation, config_.jobs, read_queues(), config_.reopened};
    owner_ = std::make_unique<job::JobOwner>(random_, owner, [this](Turn&, const job::Job& job) { ended(job); });
    if (auto opened = owner_->open(at(now), *store); !opened) return opened;
    if (auto opened = open_relay(now, *store); !opened) return opened;
    if (auto opened = open_porter(*store); !opened) return opened;
    if (auto opened = open_scheduler(*store); !opened) return opened;
  }
  if (store == nullptr && config_.discovery > Millis{0}) owner_choice_.discover_until(now.mono + config_.discovery);
  if (!generation_.is_superseded()) membership_.start(now.mono);
  publish_advert(now);
  return {};
}

void Peer::on_commit(const Now&, CommitNumber written, CommitNumber synced) {
  gate_.reach({written, synced});
}

void Peer::set_room(bool room) {
  if (std::exchange(room_, room) == room || !owner_ || retired_) return;
  const Error full{Code::kFull, "the disk of node " + config_.name +
                                    " is full: free some space and add again; nothing that was stored is lost"};
  owner_->refuse_adds(room ? std::nullopt : std::optional(full));
}

void Peer::on_read(const Now& now, const Continuation& continuation) { continuation(at(now)); }

void Peer::on_job_ended(const Now& now, job::RunId run, JobEnd end, Nanos took) {
  intake_.ended(at(now), run, std::move(end), took);
}

void Peer::on_job_notes(const Now& now, job::RunId run, job::Notes newer, std::uint64_t serial) {
  intake_.note(at(now), run, std::move(newer), serial);
}

void Peer::on_refused(const Now& now, const NodeId& node) {
  membership_.link_refused(now.mono, node);
  if (owner_) owner_->on_refused(now, node);
}

void Peer::on_heard_of(const Now& now, const NodeId& node, const std::string& endpoint) {
  membership_.heard_of(now.mono, node, endpoint);
}

void Peer::on_moved(const Now& now, const wire::Description& about) {
  config_.control_endpoint = about.control_endpoint;
  config_.data_endpoint = about.data_endpoint;
  members_changed_ = true;
  membership_.moved(now.mono, about);
}

void Peer::held_up(const Now& now, Nanos duration) {
  membership_.held_up(now.mono, duration);
  events_.held_up(duration, now.mono);
  generation_.held_up(duration);
  held_up_at_ = now.mono;
  intake_.held_up();
  if (owner_) owner_->held_up(duration);
  if (settings_) settings_->held_up(duration);
}

void Peer::tick(const Now& now) {
  membership_.tick(now.mono);
  intake_.tick(at(now));
  if (owner_) owner_->tick(at(now));
  if (settings_) settings_->tick(now.mono);
  check_calls(now);
  parts_.forget_silent(now.mono);
  drop_silent_clients(now);
}

job::ConsumerNumber Peer::add_consumer(const Now&, job::ConsumerConfig config) {
  advert_due_ = true;
  return intake_.add_consumer(std::move(config));
}

void Peer::stop_consumer(const Now& now, job::ConsumerNumber consumer) {
  advert_due_ = true;
  intake_.stop_consumer(at(now), consumer);
}

void Peer::set_registrations(const Now&, Bytes registrations) {
  registrations_ = std::move(registrations);
  advert_due_ = true;
}

void Peer::stop_consuming(const Now& now) {
  advert_due_ = closing_ = true;
  intake_.stop_all(at(now));
  tell_backlog(now);
}

void Peer::not_started(const Now& now, const std::vector<job::RunId>& runs) {
  intake_.not_started(at(now), runs);
}

void Peer::leave(const Now& now) {
  warn_of_stranded_jobs();
  intake_.give_up_runs(at(now));
  if (relay_) relay_->leave(turn_);
  membership_.leave(now.mono);
}

// What waited for a commit goes on: before the turn ends, so that what comes of it leaves with it.
void Peer::resume(const Now& now) {
  std::vector<Continuation> due;
  later_.pass(gate_.reached(), [&](Continuation continuation) { due.push_back(std::move(continuation)); });
  for (const auto& continuation : due) continuation(at(now));
}

TurnOutput Peer::end_turn(const Now& now) {
  resume(now);
  follow_listening();
  if (advert_due_ || now.mono >= tell_declared_at_) publish_advert(now);
  follow_membership(now);
  follow_owners(now);
  follow_declarations(now);
  intake_.end_turn(at(now));
  if (owner_) {
    make_changes(now);
    follow_records(now);
    follow_generation(now);
    follow_relay(now);
    follow_schedules(now);
    follow_queues(now);
    if (!scheduler_->holds_jobs()) porter_->plan(at(now));
    owner_->end_turn(at(now));
    relay_->end_turn(turn_);  // behind what it has handed to the owner to write
    porter_->end_turn(turn_);
    scheduler_->end_turn(turn_);
  }
  for_adds_.end_turn(turn_);
  for_results_.end_turn(turn_);
  if (settings_) settings_->end_turn(at(now));

  if (std::exchange(members_changed_, false)) turn_.act(MembersChanged{});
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
    const auto* reach = std::get_if<Reach>(&action);
    if (reach != nullptr && !reach->moved) gate_.forget_mail(reach->node);
    if (const auto* unreach = std::get_if<Unreach>(&action)) gate_.forget_mail(unreach->node);
    gate_.add(std::move(action), after);
  }
  for (auto& commit : turn.commits) meta::set_commits(commit.batch, commit.number);
  TurnOutput output{std::move(turn.commits), std::move(turn.reads), {}};
  turn_.reuse(std::move(turn));
  gate_.release(output.actions);
  return output;
}

MonoTime Peer::next_timer(const Now& now) const {
  if (resumes_ || advert_due_) return now.mono;
  auto next = std::min({membership_.next_timer(), intake_.next_timer(), desk_.next_timer(), next_client_check_, tell_declared_at_});
  if (owner_) next = std::min({next, owner_->next_timer(now), std::max(relay_->next_timer(), now.mono)});
  if (porter_ && !scheduler_->holds_jobs()) next = std::min(next, std::max(porter_->next_timer(), now.mono));
  next = std::min({next, owner_choice_.next_timer(), generation_.next_timer(), early_adds_.empty() ? kNever : adds_wait_until_});
  if (scheduler_) next = std::min(next, scheduler_->next_timer(now));
  next = std::min(next, std::max(redeclarer_.next_timer(), now.mono));
  if (!schedule_changes_.empty()) next = std::min(next, now.mono + Millis{100});  // what they wait for has no timer
  if (settings_) next = std::min(next, settings_->next_timer());
  return next;
}

void Peer::send_event_control(const NodeId& to, Bytes message) {
  turn_.act(Send{to, wire::Lane::kControl, std::move(message)});
}

}  // namespace headrace
