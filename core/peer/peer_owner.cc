// Calls that another node answers: the owner of a node without a store, or the one that has the job.
#include <algorithm>

#include "core/peer/node_advert.h"
#include "core/peer/peer.h"
#include "core/peer/porter.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/messages.h"

namespace headrace {
namespace {

constexpr Millis kAskAgain{1000};
constexpr unsigned kPutOff = 30;      // repeats of a call
constexpr unsigned kAskInSearch = 2;  // then an owner that is silent is passed over
constexpr Millis kMeetsAll{2000};     // from its start
constexpr Millis kOwnerWait{20'000};  // then it is asked again

const JobId& job_of(const call::Any& question) {
  const auto* get = std::get_if<call::GetJob>(&question);
  return get != nullptr ? get->id : std::get<call::WaitJob>(question).id;
}

// A store has the id of the node that made it, and the ids that it makes begin like that.
bool has_made(const NodeId& owner, const JobId& job) { return owner.high() == job.high(); }

// A node without a store has no shared records. Only adverts tell it which owners have retired.
bool has_successor(const Membership& members, const NodeId& owner) {
  return std::ranges::any_of(members.members(), [&](const auto& member) {
    if (!member.live() || !member.about().has_store) return false;
    const auto advert = decode_advert(members.advert(member.id()));
    return advert && std::ranges::count(advert->succeeds, owner) > 0;
  });
}

}  // namespace

bool Peer::is_live(const NodeId& node) const {
  const auto* member = membership_.find(node);
  return member != nullptr && member->live();
}

bool Peer::is_as_released(const NodeId& node) const {
  const auto bytes = membership_.advert(node);
  const auto advert = decode_advert(bytes);
  return !bytes.empty() && advert && advert->cores == 0;
}

// For what each of them knows: zero, this node's own, unless another can answer and that can't.
NodeId Peer::any_owner() {
  const auto own = owner_choice_.choose();
  if (!own || (is_live(*own) && !is_as_released(*own))) return {};
  for (const auto& member : membership_.members()) {
    if (member.live() && member.about().has_store && !is_as_released(member.id())) return member.id();
  }
  return {};
}

// For a node without a store.
void Peer::seek(const Now& now, Ticket ticket, call::Any question, const JobId& job) {
  desk_.at(ticket).searched.emplace();
  const auto& members = membership_.members();
  const auto maker = std::find_if(members.begin(), members.end(), [&](const auto& one) { return has_made(one.id(), job); });
  const auto own = owner_choice_.choose();  // comes first: a caller may have given it any id
  const bool other = maker != members.end() && maker->live() && maker->about().has_store && own && !is_live(*own);
  forward(now, ticket, std::move(question), other ? maker->id() : NodeId{});
}

// At the next owner, first at the one that made its id.
void Peer::seek_on(const Now& now, Ticket ticket, const Error& not_found) {
  Desk::Entry& call = desk_.at(ticket);
  const JobId job = job_of(*call.question);
  auto left = owners(now);
  if (!owner_ && !call.went_to.is_zero() && membership_.find(call.went_to) == nullptr) {
    left.push_back({call.went_to, call.went_to.hex(), true});
  }
  if (!owner_) {
    std::erase_if(left, [&](const OwnerInfo& one) { return one.away && has_successor(membership_, one.id); });
  }
  const auto others = std::stable_partition(left.begin(), left.end(), [&](const OwnerInfo& one) { return has_made(one.id, job); });
  if (others != left.begin() && !jobs_travel_) left.erase(others, left.end());
  std::string away;
  const OwnerInfo* likely = nullptr;
  for (const auto& owner : left) {
    if (call.searched->contains(owner.id)) continue;
    if (!owner.away) return forward(now, ticket, std::move(*call.question), owner.id);
    if (jobs_travel_ || has_made(owner.id, job)) likely = &owner;
    away += (away.empty() ? "; it may be stored at an owner that is offline: " : ", ") + owner.name;
  }
  if (jobs_travel_ && !std::exchange(call.last_round, true)) {  // it may have gone to one that had been asked
    call.searched->clear();
    return seek_on(now, ticket, not_found);
  }
  // A node that has just started has not met all. And one that waits outlasts the absence of a home or an heir.
  const bool may_be_met = jobs_travel_ && likely != nullptr;
  const bool starting = now.mono - opened_ < kMeetsAll && (may_be_met || (!owner_ && !membership_.ready()));
  if (starting || (may_be_met && call.waits)) {
    call.seeks_anew = true;
    return desk_.ask_at(ticket, now.mono + (starting ? kMeetsAll / 40 : kAskAgain));
  }
  if (likely == nullptr) return close_call(ticket, fail(Code::kNotFound, fit_text(not_found.message + away, limits::kErrorBytes)));
  close_call(ticket, fail(Code::kUnreachable, "node " + likely->name + (jobs_travel_ ? ", which may have" : ", the owner of") +
                                                  " job " + job.hex() + ", is offline"));
}

// The node that a call names.
void Peer::is_away(const Now& now, Ticket ticket) {
  const Desk::Entry& call = desk_.at(ticket);
  const auto* member = membership_.find(call.to);
  const auto why = "node " + (member != nullptr ? member->about().name : call.to.hex()) + " is offline";
  if (call.waits && call.state == Desk::State::kAsked && !jobs_travel_) return;  // it has not denied the job, and may come back
  if (call.searched)
    return seek_on(
        now, ticket,
        {Code::kNotFound, "no reachable owner has job " + job_of(*call.question).hex()});
  close_call(ticket, fail(call.changes && call.state == Desk::State::kAsked
                              ? unknown_change(why)
                              : Error{Code::kUnreachable, why}));
}

// Only clients are passed on: a node asks one that has a store.
void Peer::forward(const Now& now, Ticket ticket, call::Any question, const NodeId& to) {
  Desk::Entry& call = desk_.at(ticket);
  if (call.caller.kind == Caller::Kind::kNode) {
    return close_call(ticket,
                      fail(Code::kNoStore, "node " + config_.name + " has no data directory: use a node that has one"));
  }
  if (to.is_zero() && !owner_choice_.choose() && !owner_choice_.may_find_owner()) {
    return close_call(ticket, fail(why_not_asked()));
  }
  call.question = std::make_unique<call::Any>(std::move(question));
  call.state = Desk::State::kToAsk;
  call.to = to;
  call.asked = 0;
  call.seeks_anew = false;
  if (to.is_zero() && !call.part && call::follows_of(*call.question) != nullptr) {
    desk_.adds().open(ticket, *call.question);
    return send_adds(now);
  }
  ask_owner(now, ticket);
}

Error Peer::why_not_asked() const {
  if (owner_choice_.knows_nobody()) {
    return {Code::kNoStore, "this node has no data directory and knows no node that has one: "
                            "give it `data`, or `join` a node that has one"};
  }
  const auto& owner = owner_choice_.chosen();
  if (!owner) {
    return {Code::kUnreachable, "no node with a data directory was found in time: check that the "
                                "node named in `join` is running and has a data directory"};
  }
  const auto* member = membership_.find(*owner);
  return {Code::kUnreachable, "the call was not sent, because this node's owner, node " +
                                  (member != nullptr ? member->about().name : owner->hex()) +
                                  ", is offline or has not answered earlier calls: check that it runs, and try again, "
                                  "or choose an owner that stays up with `join` or `owner`"};
}

void Peer::send_adds(const Now& now) {
  const auto& owner = owner_choice_.chosen();
  if (!owner || !is_live(*owner)) return;
  while (const auto next = desk_.adds().next(now.mono)) {
    *call::follows_of(*desk_.at(next->number).question) = next->follows;
    send_call(now, next->number);
  }
}

// Once a turn, after membership. A call leaves as soon as its node can take it, not at its next repeat.
void Peer::follow_owners(const Now& now) {
  const bool discovered = owner_choice_.end_discovery(now.mono);
  const bool more_is_known = discovered || members_changed_ || was_ready_ != membership_.ready() ||
                             std::exchange(had_view_, membership_.has_view()) != membership_.has_view();
  const bool may_choose = more_is_known && !owner_ && !owner_choice_.chosen();
  if (may_choose || !newly_reachable_.empty()) resume_calls(now);
  if (!desk_.adds().empty()) send_adds(now);
}

void Peer::resume_calls(const Now& now) {
  auto reachable = std::exchange(newly_reachable_, {});
  const auto tickets = desk_.forwarded();
  if (tickets.empty()) return;
  const auto& owner = owner_choice_.chosen();
  if (!owner_ && !owner && owner_choice_.choose()) reachable.insert(*owner);
  if (owner && reachable.contains(*owner)) desk_.adds().start_over();
  for (const auto ticket : tickets) {
    const Desk::Entry* call = desk_.find(ticket);
    if (call == nullptr || call->seeks_anew) continue;
    const NodeId to = call->to.is_zero() ? owner.value_or(NodeId{}) : call->to;
    if (to.is_zero() && !owner_choice_.may_find_owner()) {
      close_call(ticket, fail(why_not_asked()));
    } else if (reachable.contains(to) && is_live(to) && !desk_.adds().has(ticket)) {
      ask_owner(now, ticket);
    }
  }
}

void Peer::ask_owner(const Now& now, Ticket ticket) {
  desk_.ask_at(ticket, now.mono + kAskAgain);
  send_call(now, ticket);
}

void Peer::send_call(const Now& now, Ticket ticket) {
  Desk::Entry& call = desk_.at(ticket);
  const auto owner = call.to.is_zero() ? owner_choice_.choose() : call.to;
  // Its own is not met, or away: asked again until the deadline.
  if (!owner || !is_live(*owner)) return call.to.is_zero() ? void() : is_away(now, ticket);
  if (std::exchange(call.asked_of, *owner) != *owner && call.changes && call.state == Desk::State::kAsked) {
    return overdue(now, ticket);  // the one that has retired may have done it
  }
  if (call::needs_queues(*call.question) && is_as_released(*owner)) {
    return close_call(ticket, fail(call::has_no_queues(membership_.find(*owner)->about().name, *call.question)));
  }
  if (auto* wait = std::get_if<call::WaitJob>(&*call.question)) wait->patience = call.waits ? kOwnerWait : Millis{0};
  std::optional<call::Any> part;
  if (call.part) {
    auto& add = std::get<call::AddJobs>(*call.question);
    auto next = part_of(add, *call.part);
    add.repeat = add.repeat || next.first + next.jobs.size() == next.total;
    part = std::move(next);
  }
  Bytes message;
  encode(message, ticket, part ? *part : *call.question, call.state == Desk::State::kAsked, [&](BytesView large) {
    const auto blob = turn_.next_blob();
    wire::cut_blob(blob, large, limits::kChunkBytes,
                   [&](Bytes piece) { turn_.send(*owner, wire::Lane::kData, std::move(piece)); });
    return blob;
  });
  const auto lane = call::lane_of(*call.question, message);
  turn_.send(*owner, lane, std::move(message));
  call.state = Desk::State::kAsked;
}

// No answer came for a while. A large one may be on its way: asked again, the owner would send it again, and push it out
// of a slow link.
void Peer::ask_again(const Now& now, Ticket ticket) {
  Desk::Entry& call = desk_.at(ticket);
  if (call.seeks_anew || (jobs_travel_ && call.waits && call.searched)) {  // what owners have said is old by now
    call.searched->clear();
    call.last_round = false;
  }
  if (std::exchange(call.seeks_anew, false)) {
    return seek_on(now, ticket, {Code::kNotFound, "no owner has job " + job_of(*call.question).hex()});
  }
  const auto owner = call.to.is_zero() ? owner_choice_.chosen() : call.to;
  const auto from = owner && !call.adds ? blobs_.find(Bytes(owner->raw())) : blobs_.end();
  const bool comes = from != blobs_.end() && now.mono - from->second.piece_at < kAskAgain;
  const bool guessed = call.searched && !call.waits && !call.to.is_zero() && !has_made(call.to, job_of(*call.question));
  if (guessed && !comes && ++call.asked >= kAskInSearch) {
    call.searched->insert(call.to);
    return seek_on(now, ticket, {Code::kNotFound, "no reachable owner has job " + job_of(*call.question).hex() +
                                                      "; node " + call.to.hex() + " does not answer"});
  }
  if (!comes || call.put_off++ >= kPutOff) return ask_owner(now, ticket);
  desk_.ask_at(ticket, now.mono + kAskAgain);
}

void Peer::part_arrived(const Now& now, Ticket ticket, BytesView body) {
  Desk::Entry& call = desk_.at(ticket);
  const auto& jobs = std::get<call::AddJobs>(*call.question).jobs;
  wire::Reader in(body);
  const auto there = in.u64(jobs.size());
  if (!in.ok() || std::exchange(*call.part, there) == there) return;  // said before
  if (there < jobs.size()) return ask_owner(now, ticket);
  Added added;
  if (!call::from_bytes(in.rest(), added) || added.ids.size() != jobs.size()) added = {call.ids, weakest_level(jobs)};
  close_call(ticket, std::move(added));
}

void Peer::on_reply(const Now& now, wire::Reader& in, const Bytes& source) {
  wire::AnswerMessage reply;
  if (!decode(in, reply)) return;
  Desk::Entry* call = desk_.find(reply.call);
  if (call == nullptr || call->question == nullptr) return;
  const NodeId from = NodeId::from_raw(source);
  if (from != (call->to.is_zero() ? owner_choice_.chosen() : call->to)) return;  // of one that was asked before
  if (call->searched && reply.code == static_cast<std::uint8_t>(Code::kNotFound)) {
    call->searched->insert(from);
    return seek_on(now, reply.call, {Code::kNotFound, std::string(reply.message)});
  }
  if (reply.code != 0) {
    desk_.adds().answered(now.mono, reply.call);
    return close_call(reply.call, fail(static_cast<Code>(reply.code), std::string(reply.message)));
  }
  const auto body = payload_of(source, reply.body);
  if (!body) return;  // lost: it is asked again
  if (std::holds_alternative<call::ChangeSchedule>(*call->question)) pass_on_warning(reply.call, *body);
  if (call->part) return part_arrived(now, reply.call, *body);
  std::visit(
      [&](const auto& question) {
        typename std::decay_t<decltype(question)>::Answer answer;
        if (!call::from_body(*body, {limits::kResultBytes, now.wall}, answer)) {
          if (call->changes) return;  // it may be done: asked again, till nobody knows
          return close_call(reply.call, fail(Code::kProtocol, "the owner's answer cannot be read"));
        }
        if constexpr (std::is_same_v<decltype(answer), Added>) {
          if (answer.existing.empty() || answer.ids.size() != call->ids.size()) answer.ids = call->ids;
        }
        if constexpr (std::is_same_v<decltype(answer), JobInfo>) {
          if (call->waits && !is_terminal(answer.state)) {
            if (answer.owner == from) return ask_owner(now, reply.call);
            jobs_travel_ = true;
            call->searched.emplace();
            call->last_round = false;
            call->went_to = answer.owner;
            return forward(now, reply.call, call::WaitJob{answer.id}, answer.owner);
          }
        }
        desk_.adds().answered(now.mono, reply.call);
        close_call(reply.call, std::move(answer));
      },
      *call->question);
}

}  // namespace headrace
