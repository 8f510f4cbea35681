// Schedules within a node: the calls about them, and what the Scheduler has done by the rest.
#include "core/job/job_owner.h"
#include "core/outbox/relay.h"
#include "core/peer/node_advert.h"
#include "core/peer/peer.h"
#include "core/peer/porter.h"
#include "core/schedule/scheduler.h"

namespace headrace {
namespace {

constexpr Millis kTellDeclaredAfter{100};  // a program may declare thousands, one by one
// Of two files that drop a schedule at about the same time, each would leave it to the other.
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

Result<void> Peer::open_scheduler(const Snapshot& store) {
  using schedule::Port;
  const auto add = [this](NewJob job, bool look_up, const Port::Beside& beside,
                          const Port::Done& done) {
    const auto admitted = [this, done](const Result<Added>& added) {
      done(turn_, added.map([](const Added& one) {
        return Port::Run{{one.ids.front(), false, one.existed(0)}, one.repeats > 0};
      }));
    };
    owner_->add(turn_, {std::move(job)}, look_up, admitted, {}, beside);
  };
  const auto publish = [this](BytesView event, const Port::Beside& beside) -> Result<Port::Run> {
    auto mark = beside(turn_);
    if (!mark) return fail(mark.error());
    const auto stored = relay_->publish(turn_, {event}, true);
    if (stored) mark->append(relay_->seal(turn_));
    owner_->write(turn_, *mark);
    return stored.map([&](const auto&) {
      return Port::Run{{JobId::from_raw(EventRow::id_of(event).raw()), true}};
    });
  };
  const auto has_consumer = [this](const std::string& topic) {
    return std::ranges::any_of(membership_.members(), [&](const auto& member) {
      if (member.id() == config_.id) return consumes(intake_.adverts(), topic);
      const auto advert =
          decode_advert(member.live() ? membership_.advert(member.id()) : BytesView{});
      return advert && consumes(advert->consumers, topic);
    });
  };
  Port port{.make =
                [add, publish](Turn& turn, schedule::Made made, bool look_up,
                               const Port::Beside& beside, const Port::Done& done) {
                  made.job ? add(std::move(*made.job), look_up, beside, done)
                           : done(turn, publish(made.event, beside));
                },
            .write = [this](Turn& turn, const WriteBatch& rows) { owner_->write(turn, rows); },
            .stop = [this](const JobId& job) { stop_anywhere(job); },
            .drop = [this](const JobId& job,
                           std::function<void()> done) { owner_->give_way(job, std::move(done)); },
            .successor = [this](const NodeId& node) { return porter_->where().successor(node); },
            .name_of =
                [this](const NodeId& node) {
                  const auto* member = membership_.find(node);
                  return node == config_.id  ? config_.name
                         : member != nullptr ? member->about().name
                                             : "";
                },
            .has_queue =
                [this](const std::string& name) { return owner_->queues().find(name) != nullptr; },
            .has_consumer = has_consumer,
            .find_zone = config_.find_zone};
  scheduler_ = std::make_unique<schedule::Scheduler>(config_.id, *settings_, declared_, random_,
                                                     std::move(port));
  return scheduler_->open(turn_, store);
}

// A member may be new, back, gone, retired, or have told its release.
void Peer::tell_scheduler(const NodeId& member, bool restarted) {
  if (member == config_.id) return;
  if (restarted || !is_live(member)) declared_.set(member, {});
  if (!scheduler_) return;
  if (restarted) scheduler_->set_there(member, false);
  scheduler_->set_there(member, porter_->where().is_there(member) && !is_as_released(member));
}

void Peer::stop_anywhere(const JobId& job) {
  ask_own(call::GetJob{job}, [this](const Answer& answer) {
    const auto& info = std::get<JobInfo>(answer);
    if (!is_terminal(info.state))
      ask_own(call::ChangeJobs{info.owner, call::ChangeJobs::How::kStop, {info.number}},
              [](const Answer&) {});
  });
}

// --- Calls.

void Peer::serve(const Now& now, Ticket ticket, call::ChangeSchedule& call) {
  using How = call::ChangeSchedule::How;
  const auto from = desk_.at(ticket).caller.kind;
  if (from != Caller::Kind::kNode)
    std::tie(call.by.node, call.by.node_name) = std::tie(config_.id, config_.name);
  if (from == Caller::Kind::kClient) {  // nobody would know when it declares no more
    if (call.how == How::kPrune || call.by.kind == DeclaredBy::kFile)
      return close_call(ticket, fail(Code::kForbidden,
                                     "a client cannot prune schedules or define them from a file: "
                                     "only the program that runs a node can"));
    call.by.kind = DeclaredBy::kPerson;
  }
  const bool changed = from == Caller::Kind::kProgram && declared_.follow(call);
  if (changed) tell_declared_at_ = std::min(tell_declared_at_, now.mono + kTellDeclaredAfter);
  if (changed && call.how == How::kPrune && settings_ && settings_->has_company())
    prune_at_ = now.mono + kPruneAfter;
  if (call.change.is_zero())
    return close_call(ticket, fail(Code::kInvalid, "a change of a schedule needs an id"));
  if (!owns(call.at)) return forward(now, ticket, call, call.at.is_zero() ? any_owner() : call.at);
  if (call.how == How::kPrune && !changed && !scheduler_->would_prune(call))
    return close_call(ticket, body_of(ScheduleAnswer{}));
  if (call.how != How::kRun) call.time = now.wall;
  schedule_changes_.emplace_back(ticket, std::move(call));
}

bool Peer::knows_declarations(const Now& now) const {
  const auto has_told = [this](const auto& member) {
    return !member.live() || !membership_.advert(member.id()).empty();
  };
  return now.mono >= prune_at_ && (now.mono - opened_ >= schedule::kDeclaredWithin ||
                                   std::ranges::all_of(membership_.members(), has_told));
}

// Once a turn. Without a view a node would take a schedule for new that it has only not heard of.
void Peer::follow_schedules(const Now& now) {
  const auto& conditions = relay_->conditions();
  for (auto& [ticket, call] : std::exchange(schedule_changes_, {})) {
    if (desk_.find(ticket) == nullptr) continue;  // it was told that this did not happen in time
    if (conditions.view &&
        (call.how != call::ChangeSchedule::How::kPrune || knows_declarations(now))) {
      make_change(ticket, call);
    } else {
      schedule_changes_.emplace_back(ticket, std::move(call));
    }
  }
  scheduler_->fire_due(at(now), {conditions.view, conditions.view && conditions.room &&
                                                      !conditions.held && !closing_});
}

void Peer::make_change(Ticket ticket, const call::ChangeSchedule& call) {
  follow_records(turn_);
  desk_.set_deadline(ticket, kNever);  // the store knows in the end
  scheduler_->change(turn_, call, room_,
                     [this, ticket](Result<ScheduleAnswer> answer, const After& after) {
                       auto body = body_of(std::move(answer));
                       if (body) pass_on_warning(ticket, *body);
                       close_call(ticket, std::move(body), after);
                     });
}

void Peer::pass_on_warning(Ticket ticket, BytesView answer) {
  const auto* open = desk_.find(ticket);
  ScheduleAnswer told;
  if (open != nullptr && open->caller.kind == Caller::Kind::kProgram &&
      call::from_body(answer, told) && !told.warning.empty())
    turn_.note(std::move(told.warning));
}

void Peer::serve(const Now& now, Ticket ticket, call::ViewSchedules& call) {
  if (!scheduler_) return forward(now, ticket, std::move(call), any_owner());
  follow_records(now);
  const Caller& caller = desk_.at(ticket).caller;
  const auto asks = caller.kind == Caller::Kind::kNode ? caller.node : config_.id;
  close_call(ticket, body_of(scheduler_->view(now, call, asks)), settings_->stored(turn_));
}

}  // namespace headrace
