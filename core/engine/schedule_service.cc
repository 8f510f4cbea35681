#include "core/engine/schedule_service.h"

#include <algorithm>

#include "core/context/node_advert.h"

namespace headrace {
namespace {

// Without this delay, two files that drop a schedule at about the same time would each keep it for
// the other.
constexpr Millis kPruneAfter{1'000};

Result<Bytes> body_of(Result<ScheduleAnswer> answer) {
  return std::move(answer).map([](ScheduleAnswer told) { return call::to_body(std::move(told)); });
}

bool consumes(const std::vector<job::ConsumerAdvert>& consumers, const std::string& topic) {
  return std::ranges::any_of(consumers, [&](const job::ConsumerAdvert& consumer) {
    const auto pattern = TopicPattern::parse(consumer.topics);
    return pattern && pattern->matches(std::string_view(topic));
  });
}

}  // namespace

Result<void> ScheduleService::open(const Snapshot& store) {
  parts_.scheduler = std::make_unique<schedule::Scheduler>(
      node_.config.id, settings_, node_.declared, node_.random, make_port());
  parts_.records.subscribe_each(
      "", [this](const std::string& name) { parts_.scheduler->follow_record(turn_, name); });
  parts_.records.subscribe_each(kStoreNames, [this](const std::string& name) {
    follow_member(NodeId::parse(name.substr(kStoreNames.size())).value_or(NodeId{}));
  });
  parts_.records.subscribe_each(schedule::kRecords,
                                [this](const std::string& name) { follow_name(name); });
  parts_.records.for_each(schedule::kRecords,
                          [this](const std::string& name, const auto&) { follow_name(name); });
  return parts_.scheduler->open(turn_, store);
}

void ScheduleService::follow_name(const std::string& record) {
  const auto hash = schedule::name_hash(std::string_view(record).substr(schedule::kRecords.size()));
  if (settings_.find(record) != nullptr) {
    name_hashes_.insert(hash);
  } else {
    name_hashes_.erase(hash);
  }
}

bool ScheduleService::is_schedule_id(const JobId& id) const {
  return name_hashes_.contains(schedule::name_hash_in(id));
}

schedule::Port ScheduleService::make_port() {
  using schedule::Port;
  Port port;
  port.make = [this](Turn&, schedule::FiringOutput made, bool look_up, const Port::Beside& mark,
                     const Port::Done& done) {
    parts_.writer->fire(std::move(made), look_up, mark, done);
  };
  port.write = [this](Turn&, const WriteBatch& rows) { parts_.writer->write(rows); };
  port.stop = [this](const JobId& job) { stop_anywhere(job); };
  port.drop = [this](const JobId& job, std::function<void()> done) {
    parts_.owner->changer().give_way(job, std::move(done));
  };
  port.successor = [this](const NodeId& node) {
    return parts_.job_transfer->where().successor(node);
  };
  port.name_of = [this](const NodeId& node) {
    const auto* member = node_.membership.find(node);
    return member != nullptr || node_.owners.is_set(node) ? node_.owners.name_of(node) : "";
  };
  port.has_queue = [this](const std::string& name) {
    return parts_.owner->queues().find(name) != nullptr;
  };
  port.has_consumer = [this](const std::string& topic) { return has_consumer(topic); };
  port.find_zone = node_.config.find_zone;
  port.new_home = [this] {
    const NodeId owner = router_.routing().owner_of_new_jobs();
    return owner.is_zero() ? node_.config.id : owner;
  };
  port.is_set = [this](const NodeId& node) {
    return node == node_.config.id ? node_.config.is_replica_set : node_.owners.is_set(node);
  };
  return port;
}

bool ScheduleService::has_consumer(const std::string& topic) const {
  const auto has_one = [&](const auto& member) {
    if (member.id() == node_.config.id) return consumes(parts_.intake.adverts(), topic);
    const auto advert =
        decode_advert(member.live() ? node_.membership.advert(member.id()) : BytesView{});
    return advert && consumes(advert->consumers, topic);
  };
  return std::ranges::any_of(node_.membership.members(), has_one) ||
         std::ranges::any_of(node_.membership.leaves().all(), has_one);
}

void ScheduleService::follow_member(const NodeId& member, bool restarted) {
  if (member == node_.config.id) return;
  if (restarted) parts_.scheduler->set_there(member, false);
  parts_.scheduler->set_there(member, parts_.job_transfer->where().is_there(member));
}

void ScheduleService::stop_anywhere(const JobId& job) {
  router_.ask_own(call::GetJob{job}, [this](const Answer& answer) {
    const auto& info = std::get<JobInfo>(answer);
    if (!is_terminal(info.state))
      router_.ask_own(call::ChangeJobs{info.owner, call::ChangeJobs::How::kStop, {info.number}},
                      [](const Answer&) {});
  });
}

MonoTime ScheduleService::next_timer(const Now& now) const {
  const auto next = parts_.scheduler->next_timer(now);
  if (!parts_.waiting.any(Awaits::kSchedules)) return next;
  return std::min(next, now.mono + Millis{100});  // What these calls wait for has no timer.
}

// --- Calls.

void ScheduleService::serve(Ticket ticket, call::ChangeSchedule& call) {
  using How = call::ChangeSchedule::How;
  if (call.how == How::kPrune && call.changes_advert && settings_.has_company())
    prune_at_ = turn_.mono + kPruneAfter;
  if (call.how == How::kPrune && !call.changes_advert && !parts_.scheduler->would_prune(call))
    return router_.close_call(ticket, body_of(ScheduleAnswer{}));
  if (call.how != How::kRun) call.time = turn_.wall;
  parts_.waiting.add(Awaits::kSchedules, ticket, std::move(call));
}

// A store that has just started cannot know which leaves are still to connect. So it waits the whole
// time once it has met any leaf.
bool ScheduleService::knows_declarations() const {
  const bool may_get_leaves = !node_.membership.leaves().all().empty();
  const auto has_told = [this](const auto& member) {
    return !member.live() || !node_.membership.advert(member.id()).empty();
  };
  return turn_.mono >= prune_at_ &&
         (turn_.mono - node_.opened >= schedule::kDeclaredWithin ||
          (!may_get_leaves && std::ranges::all_of(node_.membership.members(), has_told)));
}

// Until its records are up to date, a node could mistake an existing schedule for a new one.
void ScheduleService::end_turn() {
  const auto& conditions = parts_.relay->conditions();
  parts_.waiting.release(Awaits::kSchedules, [&](Ticket ticket, call::Any& any) {
    auto& call = std::get<call::ChangeSchedule>(any);
    if (conditions.view && !parts_.scheduler->must_wait(call) &&
        (call.how != call::ChangeSchedule::How::kPrune || knows_declarations()))
      return change_schedule(ticket, call);
    parts_.waiting.add(Awaits::kSchedules, ticket, std::move(any));
  });
  const bool open = conditions.view && conditions.room && !conditions.held && !node_.closing;
  parts_.scheduler->set_refused(node_.refused.nodes(turn_.mono));
  parts_.scheduler->fire_due(turn_, {conditions.view, open});
  if (const NodeId set = parts_.job_transfer->set_that_takes_store(); !set.is_zero())
    parts_.scheduler->move_to(turn_, set);
}

// Refuses the change of a schedule that is not the worker's, and makes a prune keep all of those.
Result<void> ScheduleService::limit_to_topics(const CallerIdentity& worker,
                                              call::ChangeSchedule& call) const {
  using How = call::ChangeSchedule::How;
  const auto check = [&](std::string_view name, const StoredSetting& stored) -> Result<void> {
    schedule::Record record;
    if (!stored.value) return {};
    if (!call::from_bytes(*stored.value, record))
      return role_refusal(worker, "change a schedule that this node cannot read");
    if (record.ended && call.how == How::kSet) return {};  // The name is free again.
    return authorize_schedule_change(worker, name, record.definition, record.declarer.kind);
  };
  if (call.how == How::kPrune) {
    parts_.records.for_each(schedule::kRecords, [&](std::string_view name, const auto& stored) {
      name.remove_prefix(schedule::kRecords.size());
      if (!check(name, stored)) call.keep.push_back(schedule::name_hash(name));
    });
    std::ranges::sort(call.keep);
    return {};
  }
  if (const auto* stored = settings_.find(std::string(schedule::kRecords) + call.name))
    return check(call.name, *stored);
  // Two names with one hash would give their runs the same IDs.
  if (!name_hashes_.contains(schedule::name_hash(call.name))) return {};
  return role_refusal(worker, "use a name that has the hash of another schedule's name");
}

Result<ScheduleAnswer> ScheduleService::view_within_topics(const Caller& worker,
                                                           call::ViewSchedules call) const {
  const CallerIdentity& identity = *worker.identity;
  const auto is_hidden = [&](const ScheduleRow& row) {
    const ScheduleInfo& info = row.info;
    // The worker would try to correct each outdated schedule that it sees.
    if (call.outdated && info.declarer.kind != DeclaredBy::kProgram) return true;
    return !may_see_schedule(identity, info.name, row.definition);
  };
  // The caller continues after the last row, so only the last page may be empty.
  for (;;) {
    auto answer = parts_.scheduler->view(turn_, call, worker.node);
    if (!answer || answer->rows.empty()) return answer;
    call.name = answer->rows.back().info.name;
    std::erase_if(answer->rows, is_hidden);
    if (!call.page && answer->rows.empty())
      return role_refusal(identity, "see a schedule of another topic");
    if (!answer->rows.empty() || !answer->more) return answer;
  }
}

void ScheduleService::change_schedule(Ticket ticket, call::ChangeSchedule& call) {
  parts_.records.deliver();
  if (const IdentityPtr identity = pending_calls_.at(ticket).caller.identity; is_worker(identity)) {
    if (auto allowed = limit_to_topics(*identity, call); !allowed)
      return router_.close_call(ticket, fail(allowed.error()));
  }
  const job::AddedBy caller = adder_of(pending_calls_.at(ticket).caller);
  call.credential = caller.names->credential;
  call.tenant = caller.names->tenant;
  pending_calls_.set_deadline(ticket, kNever);  // The store always reports the outcome.
  parts_.scheduler->change(
      turn_, call, parts_.room,
      [this, ticket,
       again = call.how == call::ChangeSchedule::How::kSet && call.program.handler != 0
                   ? std::optional(call)
                   : std::nullopt](Result<ScheduleAnswer> answer, const After& after) {
        // The call is served again once the other stores have confirmed the
        // new schedule, and is refused if another program's record has won.
        if (answer && again && parts_.scheduler->must_wait(*again))
          return parts_.waiting.add(Awaits::kSchedules, ticket, *again);
        auto body = body_of(std::move(answer));
        if (body) router_.pass_on_warning(ticket, *body);
        router_.close_call(ticket, std::move(body), after);
      });
}

void ScheduleService::serve(Ticket ticket, call::ViewSchedules& call) {
  parts_.records.deliver();
  const Caller& caller = pending_calls_.at(ticket).caller;
  const auto asks = caller.kind == Caller::Kind::kNode ? caller.node : node_.config.id;
  auto answer = is_worker(caller.identity) ? view_within_topics(caller, call)
                                           : parts_.scheduler->view(turn_, call, asks);
  router_.close_call(ticket, body_of(std::move(answer)), settings_.stored(turn_));
}

}  // namespace headrace
