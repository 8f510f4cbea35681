// Schedules within a node: the calls about them, and what the Scheduler has done by the rest.
#include "core/job/job_owner.h"
#include "core/outbox/relay.h"
#include "core/peer/peer.h"
#include "core/peer/porter.h"
#include "core/schedule/scheduler.h"

namespace headrace {
namespace {

constexpr Millis kTellDeclaredAfter{100};  // a program may declare thousands, one by one

Result<Bytes> body_of(Result<ScheduleAnswer> answer) {
  return std::move(answer).map([](ScheduleAnswer told) { return call::to_body(std::move(told)); });
}

}  // namespace

Result<void> Peer::open_scheduler(const Snapshot& store) {
  using schedule::Port;
  const auto add = [this](NewJob job, bool look_up, const Port::Beside& beside,
                          const Port::Done& done) {
    const auto admitted = [this, done](const Result<Added>& added) {
      done(turn_, added.map([](const Added& one) {
        return ScheduleRun{one.ids.front(), false, one.existed(0)};
      }));
    };
    owner_->add(turn_, {std::move(job)}, look_up, admitted, {}, beside);
  };
  const auto publish = [this](BytesView event, const Port::Beside& beside) -> Result<ScheduleRun> {
    auto mark = beside(turn_);
    if (!mark) return fail(mark.error());
    const auto stored = relay_->publish(turn_, {event}, true);
    if (stored) mark->append(relay_->seal(turn_));
    owner_->write(turn_, *mark);
    return stored.map([&](const auto&) {
      return ScheduleRun{JobId::from_raw(EventRow::id_of(event).raw()), true};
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
                                     "what a client sets stays until it is removed: only a node's "
                                     "own program declares and prunes"));
    call.by.kind = DeclaredBy::kPerson;
    call.held = false;
  }
  if (from == Caller::Kind::kProgram && declared_.follow(call))
    tell_declared_at_ = std::min(tell_declared_at_, now.mono + kTellDeclaredAfter);
  if (call.change.is_zero())
    return close_call(ticket, fail(Code::kInvalid, "a change of a schedule needs an id"));
  if (!owns(call.at)) return forward(now, ticket, call, call.at.is_zero() ? any_owner() : call.at);
  if (call.how == How::kPrune && !scheduler_->would_prune(call))
    return close_call(ticket, body_of(ScheduleAnswer{}));
  if (call.how != How::kRun) call.time = now.wall;
  changes_.emplace_back(ticket, std::move(call));
}

void Peer::make_change(Ticket ticket, const call::ChangeSchedule& call) {
  using How = call::ChangeSchedule::How;
  if (!room_ && (call.how == How::kSet || call.how == How::kRun))
    return close_call(ticket, fail(Code::kFull, "the disk of node " + config_.name +
                                                    " is full: free some space and try again"));
  follow_records(turn_);
  desk_.set_deadline(ticket, kNever);  // the store knows in the end
  scheduler_->change(turn_, call,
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
  close_call(ticket, body_of(scheduler_->view(now, call)), settings_->stored(turn_));
}

}  // namespace headrace
