// Jobs that change their owner, within a node: the calls about that, and those who wait for them.
#include "core/peer/peer.h"
#include "core/peer/porter.h"
#include "core/store/meta.h"

namespace headrace {

Result<void> Peer::open_porter(const Snapshot& store) {
  const auto ask = [this](call::FindIds question, std::function<void(Turn&, BytesView)> then) {
    ask_own(std::move(question), [this, then = std::move(then)](const Answer& answer) {
      then(turn_, std::get<Bytes>(answer));
    });
  };
  porter_ = std::make_unique<Porter>(
      config_.id,
      Porter::Parts{*owner_, intake_, *relay_, *settings_,
                    Whereabouts(config_.id, *settings_, membership_, random_),
                    [this](const job::Job& job, const NodeId& to) { left(job, to); }, ask});
  const auto retired = meta::retired(store);
  if (!retired || !retired->empty()) return fail(retired ? has_retired() : retired.error());
  follow_whereabouts();
  return porter_->open(store);
}

Error Peer::has_retired() const {
  return {Code::kForbidden, "node " + config_.name +
                                " has retired and handed its jobs over to other nodes: start with "
                                "an empty data directory"};
}

void Peer::follow_whereabouts() {
  porter_->reconsider();
  if (!jobs_travel_ && porter_->where().jobs_travel()) advert_due_ = jobs_travel_ = true;
  const auto succeeds = porter_->where().succeeded();
  advert_due_ |= std::exchange(succeeds_, succeeds) != succeeds;
  if (retired_ || !settings_->has_retired_itself(config_.id)) return;
  retired_ = true;
  owner_->refuse_adds(has_retired());
  if (owner_->counts().unfinished > 0) turn_.note(has_retired().message);  // a copy from before
}

// Who waits for it goes on at its new owner; another node is told which that is.
void Peer::left(const job::Job& job, const NodeId& to) {
  for (const auto ticket : desk_.take_waiters(job.id)) {
    if (desk_.at(ticket).caller.kind == Caller::Kind::kNode) {
      auto info = job::to_listed(job, owner_->viewpoint(turn_), JobQuery::Detail::kBrief);
      info.owner = to;
      close_call(ticket, std::move(info));
    } else {
      desk_.at(ticket).searched.emplace();
      forward(turn_, ticket, call::WaitJob{job.id}, to);
    }
  }
}

// A node that closes after a hand-over would strand the jobs that others still add through it.
// Its own program's adds go on, since closing waits for them.
bool Peer::hold_add(Ticket ticket, call::Any& call) {
  const bool of_program = desk_.at(ticket).caller.kind == Caller::Kind::kProgram;
  if (!call::adds(call) || (of_program && !porter_->holds_adds())) return false;
  if (held_adds_.hold(ticket, call, of_program)) return true;
  close_call(ticket,
             fail(Code::kFull, "node " + config_.name +
                                   " is handing over its last jobs, and too many new jobs are "
                                   "waiting for the hand-over to finish: try again in a moment"));
  return true;
}

void Peer::follow_hand_over(const Now& now) {
  const bool holds = porter_->holds_adds() || (closing_ && porter_->has_heir());
  if (!std::exchange(holds_adds_, holds) || holds) return;
  for (auto& held : held_adds_.release()) {
    const Desk::Entry* open = desk_.find(held.ticket);
    if (open == nullptr) continue;  // its caller was told that nothing was done in time
    if (auto may = admit(open->caller.kind, held.call); !may) {
      close_call(held.ticket, fail(may.error()));
    } else {
      std::visit([&](auto& which) { serve(now, held.ticket, which); }, held.call);
    }
  }
}

void Peer::serve(const Now& now, Ticket ticket, call::FindIds& call) {
  if (!owns(call.at)) return forward(now, ticket, call, call.at);
  at(now).search([this, ticket, asked = std::move(call)](const Snapshot& store) -> Continuation {
    const auto body = job::find_remembered(store, asked.ids, asked.tombstones)
                          .map([](const std::vector<std::size_t>& indexes) {
                            return call::to_bytes(call::FindIds::Found{indexes});
                          });
    return [this, ticket, body](Turn&) { close_call(ticket, body); };
  });
}

void Peer::serve(const Now& now, Ticket ticket, call::MoveQueue& call) {
  if (!owns(call.at)) return forward(now, ticket, call, call.at);
  changes_.emplace_back(ticket, std::move(call));
}

void Peer::make_change(Ticket ticket, const call::MoveQueue& call) {
  follow_records(turn_);
  auto headway = porter_->move(call).map(call::to_bytes<Headway>);
  close_call(ticket, std::move(headway), settings_->stored(turn_));
}

void Peer::serve(const Now&, Ticket ticket, call::HandOver& call) {
  if (!porter_) return close_call(ticket, call::to_bytes(Headway{}));
  changes_.emplace_back(ticket, std::move(call));
}

void Peer::make_change(Ticket ticket, const call::HandOver& call) {
  follow_records(turn_);
  const auto headway = porter_->hand_over(turn_, call);
  const bool done = headway && headway->awaited.empty() && call.step != call::HandOver::Step::kStay;
  if (done && retired_) meta::set_retired(turn_.batch(Level::kDisk), headway->node.raw());
  close_call(ticket, headway.map(call::to_bytes<Headway>),
             done && retired_ ? turn_.after(Level::kDisk) : After{});
}

}  // namespace headrace
