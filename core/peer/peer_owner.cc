// Calls of a node without a store: another one, its owner, answers them.
#include <algorithm>

#include "core/peer/peer.h"
#include "headrace/limits.h"

namespace headrace {
namespace {

constexpr Millis kAskAgain{1000};
constexpr unsigned kPutOff = 30;      // repeats of a call
constexpr Millis kOwnerWait{20'000};  // then it is asked again

}  // namespace

// One owner for as long as this node runs: asked elsewhere, a repeated add would be another job, and a job unknown.
std::optional<NodeId> Peer::owner_node() {
  if (!chosen_owner_) chosen_owner_ = choose_owner();
  return chosen_owner_;
}

std::optional<NodeId> Peer::choose_owner() const {
  const auto with_store = [](const auto& member) {
    return member.live() && member.about().has_store;
  };
  const auto& members = membership_.members();
  // Whoever answers there, since a node may tell another of its addresses; or says that it is there.
  const auto at = [&](const std::string& endpoint) {
    const auto met = membership_.met_at(endpoint);
    return std::find_if(members.begin(), members.end(), [&](const auto& member) {
      return with_store(member) &&
             (member.id() == met || member.about().control_endpoint == endpoint);
    });
  };
  if (!config_.owner.empty()) {
    const auto owner = at(config_.owner);
    return owner == members.end() ? std::nullopt : std::optional(owner->id());
  }
  for (const auto& seed : config_.seeds) {
    if (const auto owner = at(seed); owner != members.end()) return owner->id();
  }
  // No seed has a store: then one of those that the seeds know, the same one each time, and not before all of them are
  // known.
  if (!membership_.ready()) return {};
  std::optional<NodeId> best;
  for (const auto& member : members) {
    const auto id = member.id();
    if (with_store(member) && id != config_.id && (!best || id < *best)) best = id;
  }
  return best;
}

// Only clients are passed on: a node asks one that has a store.
void Peer::forward(const Now& now, Ticket ticket, call::Any question) {
  Desk::Entry& call = desk_.at(ticket);
  if (call.caller.kind == Caller::Kind::kNode) {
    return close_call(ticket, fail(Code::kNoStore, "node " + config_.name + " has no data directory: ask one that has"));
  }
  if (config_.owner.empty() && config_.seeds.empty() && !owner_node()) {
    return close_call(ticket, fail(Code::kNoStore, "this node has no data directory and knows no node that has one: "
                                                   "give it `data`, or `join` a node that has"));
  }
  call.question = std::make_unique<call::Any>(std::move(question));
  call.state = Desk::State::kToAsk;
  ask_owner(now, ticket);
}

void Peer::ask_owner(const Now& now, Ticket ticket) {
  desk_.ask_at(ticket, now.mono + kAskAgain);
  const auto owner = owner_node();
  const auto* member = owner ? membership_.find(*owner) : nullptr;
  if (member == nullptr || !member->live()) return;  // not met, or away: asked again until the deadline
  Desk::Entry& call = desk_.at(ticket);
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
  const auto from = chosen_owner_ && !call.adds ? blobs_.find(Bytes(chosen_owner_->raw())) : blobs_.end();
  const bool comes = from != blobs_.end() && now.mono - from->second.piece_at < kAskAgain;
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
  close_call(ticket, Added{call.ids, weakest_level(jobs)});
}

void Peer::on_reply(const Now& now, wire::Reader& in, const Bytes& source) {
  wire::AnswerMessage reply;
  if (!decode(in, reply)) return;
  Desk::Entry* call = desk_.find(reply.call);
  if (call == nullptr || call->question == nullptr) return;
  if (reply.code != 0) {
    return close_call(reply.call, fail(static_cast<Code>(reply.code), std::string(reply.message)));
  }
  const auto body = payload_of(source, reply.body);
  if (!body) return;  // lost: it is asked again
  if (call->part) return part_arrived(now, reply.call, *body);
  std::visit(
      [&](const auto& question) {
        typename std::decay_t<decltype(question)>::Answer answer;
        if (!call::from_body(*body, {limits::kResultBytes, now.wall}, answer)) {
          if (call->changes) return;  // it may be done: asked again, till nobody knows
          return close_call(reply.call, fail(Code::kProtocol, "the owner's answer cannot be read"));
        }
        if constexpr (std::is_same_v<decltype(answer), Added>) answer.ids = call->ids;
        if constexpr (std::is_same_v<decltype(answer), JobInfo>) {
          if (call->waits && !is_terminal(answer.state)) return ask_owner(now, reply.call);
        }
        close_call(reply.call, std::move(answer));
      },
      *call->question);
}

}  // namespace headrace
