// What a turn of the Peer asks for, carried out.
#include <deque>

#include "core/base/timers/owners.h"
#include "core/engine/store_parts.h"
#include "core/wire/kinds.h"
#include "core/wire/leaf.h"
#include "core/wire/settings.h"
#include "tools/sim/describe.h"
#include "tools/sim/machine/leaf_connections.h"
#include "tools/sim/machine/process.h"

namespace headrace::sim {
namespace {

wire::Kind kind_of(wire::Reader& in) {
  in.array(UINT32_MAX);
  return static_cast<wire::Kind>(in.u64(UINT8_MAX));
}

bool is_of_jobs(wire::Kind kind) {
  return kind >= wire::Kind::kAnnounce && kind <= wire::Kind::kJobNews && !wire::is_leaf_kind(kind);
}

bool is_of_records(wire::Kind kind) {
  return kind >= wire::Kind::kSettingDigest && kind <= wire::Kind::kSettingChanges;
}

// A sender that replaces a forgotten one numbers its announcements from 2^32 on.
bool is_from_new_sender(wire::Kind kind, wire::Reader in) {
  wire::WindowId window;
  wire::Announce announce;
  if (kind != wire::Kind::kAnnounce) return false;
  decode(in, window);
  decode(in, announce);
  return announce.number >> 32 != 0;
}

// Replaces each record of owed work by a newer record, in which the host owes nothing.
template <typename Message>
void deny_owed_work(Send& send, wire::Reader in) {
  Message message;
  if (!decode(in, message)) return;
  std::deque<Bytes> values;
  for (wire::SettingRecord& record : message.records) {
    OwedWork work;
    if (!record.name.starts_with("$debt.") || !record.value ||
        !call::from_bytes(*record.value, work) || work.state != OwedWork::State::kOwed)
      continue;
    values.push_back(call::to_bytes(OwedWork{work.host, work.set, OwedWork::State::kDelivered}));
    record = {record.name, record.counter + 1, send.to, values.back()};
  }
  Bytes changed;
  encode(changed, message);
  send.message = std::move(changed);
}

std::size_t index(wire::Lane lane) { return static_cast<std::size_t>(lane); }

}  // namespace

void Machine::carry_out(TurnOutput output) {
  for (auto& commit : output.commits) {
    world_.ledger.rows_stored(commit.batch);
    process_->disk.submit(std::move(commit));
  }
  process_->disk.add_reads(std::move(output.reads));
  if (world_.trace.written() && store_) {
    const auto records = describe(process_->peer->store()->job_transfer->where(), [this](const NodeId& node) {
      return "m" + std::to_string(world_.ledger.machine_of(node));
    });
    if (std::exchange(process_->traced_records, records) != records) tell("knows" + records);
  }
  const auto life = life_;
  for (auto& action : output.actions) {
    std::visit([this](auto& what) { act(what); }, action);
    if (life != life_) return;
  }
  flush_links();
  if (const auto why = process_->disk.failure() ? process_->disk.failure() : process_->known_later) {
    return begin_anew(*why);
  }
  if (!leaving_) return;
  // It lingers so that the others hear of it.
  world_.events.after(Millis{300}, [this, life] {
    if (life == life_ && up()) kill();
  });
}

// Looks at each message as it leaves, apart from what the Peer believes.
void Machine::watch(const NodeId& to, BytesView message) {
  wire::Reader in(message);
  const auto kind = kind_of(in);
  if (is_of_jobs(kind)) {
    last_job_mail_ = world_.events.now();
    last_job_kind_ = wire::number(kind);
  }
  if (world_.trace.written()) {
    const auto text = describe(message);
    if (!text.empty()) tell("-> m" + std::to_string(world_.ledger.machine_of(to)) + ": " + text);
  }
  if (kind == wire::Kind::kJobItem) {
    wire::JobItem item;
    if (!decode(in, item)) return;
    if (world_.plant == Plant::kCountsDeliveries) item.deliveries += kMostDeliveries;
    world_.ledger.item_sent(plan_.number, to, item);
  } else if (kind == wire::Kind::kJobDone) {
    wire::JobDone done;
    if (decode(in, done) && done.error.starts_with("it ran longer")) world_.ledger.run_was_late(done.token);
    const bool is_slow = world_.network.weather().rate > 0 && (done.blob != 0 || !done.result.empty());
    if (is_slow) world_.ledger.evaluated({Check::kNoCopies});
    if (is_slow && !process_->results_sent.insert(done.token).second)
      world_.ledger.broken(Check::kNoCopies, named() + " repeats a result over a link that loses nothing");
  } else if (kind == call::AddJobs::kKind && !store_ && world_.ledger.times_warnings) {
    in.u64();
    world_.ledger.add_sent(world_.ledger.machine_of(to), in);
  } else if (kind == wire::Kind::kStreamRows) {
    world_.ledger.rows_sent(in);
  } else if (kind == wire::Kind::kJobDoneAck) {
    wire::JobDoneAck ack;
    if (decode(in, ack)) world_.ledger.ack_sent(plan_.number, ack);
  }
}

void Machine::act(Send& action) {
  if (program_ != nullptr && !program_->sends(plan_.number, action)) return;
  wire::Reader in(action.message);
  const auto kind = kind_of(in);
  if (world_.plant == Plant::kSwallowsEnds && kind == wire::Kind::kJobDone) return;
  if (world_.plant == Plant::kHidesRecords && is_of_records(kind)) return;
  if (world_.plant == Plant::kEchoesLeaves && kind == wire::Kind::kLeave) return;
  if (world_.plant == Plant::kSwallowsInquiries && kind == call::FindAdds::kKind) return;
  if (world_.plant == Plant::kKeepsOldSessions && is_from_new_sender(kind, in)) return;
  if (world_.plant == Plant::kForgetsHandedKeys && kind == call::FindAdds::kKind) {
    if (const auto key = action.message.find("open"); key != Bytes::npos) ++action.message[key];
  }
  if (world_.plant == Plant::kOwesNothing) {
    if (kind == wire::Kind::kSettingChanges) deny_owed_work<wire::SettingChanges>(action, in);
    if (kind == wire::Kind::kSettingRecords) deny_owed_work<wire::SettingRecords>(action, in);
  }
  if (world_.plant == Plant::kProbesOvertake && kind == call::Hello::kKind) action.lane = wire::Lane::kControl;
  if (action.to == id_) {
    watch(action.to, action.message);
    process_->own[index(action.lane)]->append(action.message);
    return wake();
  }
  const auto link = process_->links.find(action.to);
  if (link == process_->links.end()) return;
  watch(action.to, action.message);
  link->second.lanes[index(action.lane)].append(action.message);
}

void Machine::act(SendEndpoint& action) {
  wire::FrameBuilder frame(
      {wire::kProtocolVersion, wire::cluster_hash("default"), id_, incarnation_, action.to, 0});
  frame.append(action.message);
  const MachineNumber to = machine_at(action.endpoint);
  if (!plan_.is_leaf()) return world_.network.send(address_, to, wire::Lane::kControl, frame.take());
  Bytes& route = process_->seed_routes[action.endpoint];
  if (route.empty()) route = world_.leaf_connections.open(address_, to);
  world_.leaf_connections.send(route, wire::Lane::kControl, frame.take());
}

// The routing ID of a simulated client is its address.
void Machine::act(SendClient& action) {
  wire::FrameBuilder frame(
      {wire::kProtocolVersion, wire::cluster_hash("default"), id_, incarnation_, {}, 0});
  if (LeafConnections::is_route(action.routing_id)) {
    process_->leaf_answers.try_emplace(action.routing_id, std::move(frame)).first->second.append(action.message);
    return;
  }
  frame.append(action.message);
  world_.network.send(address_, static_cast<MachineNumber>(std::stoul(action.routing_id)),
                      wire::Lane::kControl, frame.take());
}

void Machine::act(Reach& action) {
  const auto link = process_->links.find(action.node);
  const bool same_way = link != process_->links.end() && link->second.reach.control == action.control &&
                        link->second.reach.route == action.route;
  if (same_way && link->second.reach.incarnation == action.incarnation) return;
  Bytes route = action.route;
  // A leaf keeps its connections to a store that has restarted at the same address.
  if (plan_.is_leaf()) {
    route = same_way ? std::exchange(link->second.route, {})
                     : world_.leaf_connections.open(address_, machine_at(action.control));
  }
  Unreach before{action.node};
  act(before);
  const wire::FrameBuilder frames({wire::kProtocolVersion, wire::cluster_hash("default"), id_,
                                   incarnation_, action.node, action.incarnation});
  process_->links.emplace(action.node, Process::Link{action, {frames, frames}, std::move(route)});
}

void Machine::act(Unreach& action) {
  const auto link = process_->links.extract(action.node);
  if (plan_.is_leaf() && link && !link.mapped().route.empty()) world_.leaf_connections.close(link.mapped().route);
}

void Machine::act(AnswerCall& action) {
  const auto call = process_->calls.find(action.call);
  if (call == process_->calls.end()) {
    return world_.ledger.broken(Check::kAnswers, named() + " answers a call that nobody waits for");
  }
  const auto answered = std::move(call->second);
  process_->calls.erase(call);
  answered(action.answer);
  if (world_.plant == Plant::kAnswersTwice) answered(action.answer);
}

void Machine::act(IncarnationNeeded& action) {
  incarnation_ = std::max(incarnation_, action.above);
  process_->known_later = Error{Code::kStore, "known in a later incarnation"};
}

void Machine::act(Note& action) {
  if (std::string_view(action.code.name()) == "job.worker_paused") world_.ledger.worker_paused(action.text);
  if (std::string_view(action.code.name()) == "job.worker_resumed") world_.ledger.worker_resumed();
  if (std::string_view(action.code.name()) == "job.order_abandoned") {
    world_.ledger.order_abandoned(plan_.number, action.text);
    world_.ledger.check_warning(world_.events.now(), action.text, job::place_is_kept_for(job::kLease));
  }
  if (std::string_view(action.code.name()) == "job.duplicates_possible") {
    world_.ledger.successor_given_up(plan_.number);
    world_.ledger.check_warning(world_.events.now(), action.text, timers::kSilentOwnerWait);
  }
  if (std::string_view(action.code.name()) == "workflow.stuck") world_.ledger.broken(Check::kNotStuck, action.text);
  if (std::string_view(action.code.name()) == "workflow.root_lost") world_.ledger.broken(Check::kNotStuck, action.text);
  if (world_.trace.written()) {
    world_.trace.detail(world_.events.now(), named() + " notes: " + action.text);
  }
}

void Machine::flush_links() {
  for (auto& [node, link] : process_->links) {
    for (const auto lane : {wire::Lane::kControl, wire::Lane::kData}) {
      auto& frames = link.lanes[index(lane)];
      const auto& endpoint = lane == wire::Lane::kControl ? link.reach.control : link.reach.data;
      while (!frames.empty()) {
        if (link.route.empty()) {
          world_.network.send(address_, machine_at(endpoint), lane, frames.take());
        } else if (plan_.is_leaf()) {
          world_.leaf_connections.send(link.route, lane, frames.take());
        } else {
          world_.leaf_connections.reply(link.route, lane, frames.take());
        }
      }
    }
  }
  // As in a real node, these answers follow the turn's other frames.
  for (auto& [route, frames] : process_->leaf_answers) {
    while (!frames.empty()) world_.leaf_connections.reply(route, wire::Lane::kControl, frames.take());
  }
  process_->leaf_answers.clear();
}

// --- Handlers.

template <OneOf<StartJob, StopJob> ForHandlers>
void Machine::act(ForHandlers& action) {
  process_->handlers.act(action);
}

void Machine::act(WithdrawJobs& action) {
  process_->peer->not_started(now(), process_->handlers.withdraw(action.consumer));
  wake();
}

void Machine::let_hanging_end() {
  if (up()) process_->handlers.end_hanging_runs();
}

}  // namespace headrace::sim
