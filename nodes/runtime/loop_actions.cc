// What a turn of the Peer asks for, carried out. An action was decided earlier in the turn, or turns
// ago if it waited for a commit, so its consumer, run, registration, call or client may be gone.
#include <utility>

#include "nodes/runtime/loop.h"

namespace headrace::runtime {

namespace {

template <typename Part, typename Action>
concept ActsOn = requires(Part& part, Action& action) { part.act(action); };

auto& unboxed(auto& action) { return action; }
template <typename Large>
Large& unboxed(Boxed<Large>& action) { return *action; }

}  // namespace

void Loop::carry_out(TurnOutput output) {
  const auto act_one = [this]<typename What>(What& what) {
    if constexpr (ActsOn<JobRunner, What>) {
      again_ |= jobs_.act(what);
    } else if constexpr (ActsOn<EventBridge, What>) {
      events_.act(what);
    } else {
      act(what);
    }
  };
  const auto act_all = [&] {
    for (auto& action : output.actions) std::visit([&](auto& what) { act_one(unboxed(what)); }, action);
    output.actions.clear();
  };
  if (!output.commits.empty()) {
    // A single job is on its way before the thread that writes takes a processor.
    if (constexpr std::size_t kFew = 4; output.actions.size() <= kFew) {
      act_all();
      if (!is_fenced()) links_->flush(gone_clients_);
    }
    submitted_ = output.commits.back().number;
    storage_->submit(std::move(output.commits));
  }
  for (auto& read : output.reads) waiting_reads_.push_back(std::move(read));
  submit_reads();
  act_all();
  members_.publish(*peer_, now_);
}

// What is read may be told to others: so all of it is as safe as it was to be.
void Loop::submit_reads() {
  for (auto& read : waiting_reads_) {
    if (read.after > through_) continue;
    (read.search ? storage_->searches() : storage_->reads()).submit(std::move(read.task));
  }
  std::erase_if(waiting_reads_, [&](const Read& read) { return read.after <= through_; });
}

// The replica's messages reveal nothing of this node's own store, so they pass no gate.
void Loop::end_hosting_turn() {
  auto output = hosting_->end_turn(now_.mono);
  for (const Send& send : output.sends) {
    if (links_) links_->append(send.to, send.lane, send.message);
  }
  for (auto& event : output.events) events_.act(event);
  if (hosted_ == hosting_->hosted()) return;
  hosted_ = hosting_->hosted();
  if (peer_) peer_->set_hosted(now_, hosted_);
}

void Loop::act(Send& action) {
  if (action.to != parts_.setup.identity.id) {
    return links_->append(action.to, action.lane, action.message);
  }
  own_mail_[static_cast<std::size_t>(action.lane)]->append(action.message);
  again_ = true;
}

void Loop::act(SendEndpoint& action) {
  links_->append_endpoint(action.endpoint, action.message, now_.mono, action.to);
}

void Loop::act(SendClient& action) { links_->append_client(action.routing_id, action.message); }

void Loop::act(Reach& action) {
  if (auto reached = links_->reach(action); !reached) {
    parts_.note(LogCode::warning("network.node_unreachable"),
                "node " + action.node.hex() + " cannot be reached: " + reached.error().message);
  }
}

void Loop::act(Unreach& action) { links_->unreach(action.node); }

void Loop::act(AnswerCall& action) { calls_.answer(std::move(action)); }

// An answer that comes in a later life of the Peer is dropped: the client asks that one again.
void Loop::act(ServeCall& action) {
  auto answer = [this, era = era_, ticket = action.ticket](Result<Bytes> body, WriteBatch rows) {
    post([era, ticket, body = std::move(body), rows = std::move(rows)](Loop& loop) {
      if (loop.peer_ && loop.era_ == era) loop.peer_->served(ticket, body, rows);
    });
  };
  parts_.setup.internal.service.serve({std::move(action.call), std::move(answer), action.other_user});
}

void Loop::act(RevocationsChanged&) {
  revocations_.apply(gone_clients_);
  if (auto own = revocations_.own_revocation()) life_ends_ = std::move(own);
}

void Loop::on_revocation(BytesView revocation) {
  woke_up();
  if (RevocationsChanged changed; revocations_.add(revocation)) act(changed);
}

void Loop::act(IncarnationNeeded& action) {
  above_ = std::max(above_, action.above);
  life_ends_ = Error{Code::kStore, std::move(action.why)};
}

// Only a failed send shows that a client has gone, and that its reads can be dropped.
void Loop::probe_readers() {
  probe_readers_at_ = now_.mono + Millis{1000};
  Bytes probe;
  encode(probe, wire::WaitCause{});
  for (const Caller& reader : peer_->readers()) {
    if (reader.kind == Caller::Kind::kClient) links_->append_client(reader.client, probe);
  }
}

void Loop::flush() {
  if (links_) {
    if (peer_ && probe_readers_at_ <= now_.mono) probe_readers();
    links_->flush(gone_clients_);
    for (const auto& note : links_->take_notes()) parts_.note(note.code, note.text);
  }
  for (const auto& client : gone_clients_) {
    if (peer_) peer_->on_client_gone(now_, client);
    again_ = true;
  }
  gone_clients_.clear();
  jobs_.runs().flush();
  calls_.flush();
}

}  // namespace headrace::runtime
