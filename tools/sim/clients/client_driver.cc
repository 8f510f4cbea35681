#include "tools/sim/clients/client_driver.h"

#include <algorithm>
#include <utility>

#include "core/base/check.h"

namespace headrace::sim {
namespace {

constexpr Micros kClientTurn{20};  // The adds of this time can be joined.

client::SessionOptions options_for(const std::string& name, const std::vector<MachineNumber>& nodes,
                                   Random& random) {
  std::vector<std::string> endpoints;
  for (const MachineNumber node : nodes) endpoints.push_back(control_endpoint(node));
  const JobId first_id = JobId::from_halves(random.next(), std::uint64_t{1} << 62U);
  return {std::move(endpoints), "", "", name, Millis{5000}, first_id};
}

// For Plant::kUnchainsAdds. The frame must hold no payload in pieces.
Bytes without_predecessors(BytesView frame) {
  wire::FrameReader reader(frame);
  wire::FrameBuilder changed(reader.head());
  while (const auto message = reader.next()) {
    wire::Reader in(*message);
    in.array(UINT32_MAX);
    HEADRACE_CHECK(in.u64() == wire::number(call::AddJobs::kKind));
    const auto number = in.u64();
    call::Any add = call::decode(in, call::AddJobs::kKind, {}).value();
    *call::follows_of(add) = 0;
    Bytes encoded;
    encode(encoded, number, add, false, {});
    changed.append(encoded);
  }
  return changed.take();
}

}  // namespace

ClientDriver::ClientDriver(const Surroundings& world,
                           const std::vector<std::unique_ptr<Machine>>& machines, unsigned number,
                           MachineNumber site, std::vector<MachineNumber> nodes, Counts& counts)
    : world_(world),
      machines_(machines),
      name_("client " + std::to_string(number)),
      site_(site),
      nodes_(std::move(nodes)),
      counts_(counts),
      session_(options_for(name_, nodes_, world.random)),
      last_address_(number * kClientAddresses + site) {}

void ClientDriver::begin(client::Request request) {
  const auto bytes = call::bytes_of(request.call);
  HEADRACE_CHECK(session_.has_room(bytes));
  if (session_.begin(now(), std::move(request), bytes).value().needs_tick)
    wake_at(now() + kClientTurn);
}

// --- The network.

void ClientDriver::receive(MachineNumber address, BytesView frame) {
  if (is_closed_) return;
  if (link_ && link_->address == address && now() >= link_->deaf_until) {
    session_.on_frame(machines_[site_]->now(), frame, actions_);
    carry_out();
    wake_at(now() + kClientTurn);
  }
  for (std::size_t i = 0; i < attempts_.size(); ++i) {
    if (!attempts_[i].link || attempts_[i].link->address != address) continue;
    if (auto greeting = client::NodeSearch::greeting_in(frame)) end_attempt(i, *greeting);
  }
}

void ClientDriver::on_killed(MachineNumber machine) {
  if (!link_ || link_->node != machine || !world_.network.reaches(machine, site_)) return;
  world_.events.after(Millis{world_.random.between(0, 20)}, [this, address = link_->address] {
    if (link_ && link_->address == address) break_connection();
  });
}

void ClientDriver::break_connection() {
  if (!link_ || is_closed_) return;
  world_.trace.line(now(), name_ + " loses its connection");
  link_.reset();
  session_.on_broken(now(), actions_);
  carry_out();
  wake_at(now() + kClientTurn);
}

void ClientDriver::lose_answers_until(MonoTime until) {
  if (link_) link_->deaf_until = until;
}

void ClientDriver::lose_next_add() {
  if (link_) link_->loses_add = true;
}

void ClientDriver::delay_calls_until(MonoTime until) {
  if (!link_) return;
  link_->delayed_until = std::max(link_->delayed_until, until);
  delays_end_ = std::max(delays_end_, until);
}

void ClientDriver::flush() {
  for (const auto lane : {wire::Lane::kControl, wire::Lane::kData}) {
    while (link_ && !session_.lane(lane).empty()) {
      Bytes frame = session_.lane(lane).take();
      if (lane == wire::Lane::kData) {
        count_adds(frame);
        if (std::exchange(link_->loses_add, false)) continue;
        if (world_.plant == Plant::kUnchainsAdds) frame = without_predecessors(frame);
      }
      world_.events.at(link_->delayed_until, [this, link = *link_, lane, frame = std::move(frame)] {
        world_.network.send(link.address, link.node, lane, frame);
      });
    }
  }
}

void ClientDriver::count_adds(BytesView frame) {
  for (wire::FrameReader reader(frame); const auto message = reader.next();) {
    wire::Reader in(*message);
    in.array(UINT32_MAX);
    if (in.u64() != wire::number(call::AddJobs::kKind)) continue;
    const auto [sent, is_first] = sent_to_.try_emplace(in.u64(), link_->node);
    world_.ledger.add_sent(link_->node, in);
    if (is_first) continue;
    const bool same_node = std::exchange(sent->second, link_->node) == link_->node;
    ++counts_[same_node ? "client calls repeated" : "client calls repeated at another node"];
  }
}

// --- The client's thread.

void ClientDriver::wake_at(MonoTime when) {
  if (when >= wakes_at_) return;
  wakes_at_ = when;
  world_.events.at(when, [this, when] {
    if (wakes_at_ != when || is_closed_) return;
    wakes_at_ = kNever;
    turn();
  });
}

void ClientDriver::turn() {
  session_.tick(now(), actions_);
  carry_out();
  session_.choose_node(now(), take_search_result(), actions_);
  carry_out();
  if (!session_.is_searching()) {
    search_.reset();
    attempts_.clear();
  }
  flush();
  wake_at(std::max<MonoTime>(std::min(session_.next_timer(now()), advance_search()),
                             now() + kClientTurn));
}

void ClientDriver::carry_out() {
  if (std::exchange(actions_.move_to, std::nullopt)) {
    link_ = std::exchange(found_link_, std::nullopt).value();
    world_.trace.line(now(), name_ + " connects to m" + std::to_string(link_->node));
    const Greeting& known = session_.node().greeting;
    if (!known.id.is_zero() && known.id != actions_.greeting->id) ++counts_["client moves"];
    if (world_.plant == Plant::kTrustsAnyOwner && !known.id.is_zero())
      actions_.greeting->owner = known.owner;
  }
  if (const auto greeting = std::exchange(actions_.greeting, std::nullopt))
    session_.go_online(now(), *greeting, actions_);
  for (client::Completion& completion : std::exchange(actions_.completions, {})) {
    if (!completion.call.adders.empty())
      counts_["client adds joined"] += completion.call.adders.size();
    completion.deliver({}, [](const client::Request::Done& done, Result<Answer> answer) {
      done(std::move(answer));
    });
  }
  if (auto plan = std::exchange(actions_.search, std::nullopt)) {
    attempts_.assign(plan->order.size(), {});
    search_.emplace(now(), std::move(*plan));
  }
}

// --- The threads of a search.

// Returns when the search needs the next turn.
MonoTime ClientDriver::advance_search() {
  if (!search_) return kNever;
  search_->tick(now());
  MonoTime next = std::min(search_->settle_at(), search_->deadline());
  for (std::size_t i = 0; i < attempts_.size() && !search_->is_over(); ++i) {
    Attempt& attempt = attempts_[i];
    if (attempt.has_ended) continue;
    if (!attempt.link && now() < search_->start_of(i)) {
      next = std::min(next, search_->start_of(i));
      continue;
    }
    const MachineNumber node = nodes_[search_->plan().order[i]];
    if (!attempt.link) attempt.link = Link{last_address_ += kPortStep, node};
    if (now() >= search_->deadline()) {
      end_attempt(i, fail(Code::kTimeout, "no answer"));
    } else if (now() >= attempt.hello_at + client::kRepeatEvery) {
      // A machine without its process refuses the connection, unless the machine has no power.
      const bool may_refuse = !machines_[node]->up() && world_.network.reaches(site_, node);
      if (may_refuse && world_.random.chance(0.7)) end_attempt(i, fail(Code::kUnreachable, "down"));
      attempt.hello_at = now();
      world_.network.send(attempt.link->address, node, wire::Lane::kControl,
                          search_->hello_frame());
    }
    if (!attempt.has_ended)
      next = std::min<MonoTime>(next, attempt.hello_at + client::kRepeatEvery);
  }
  return search_->is_over() ? now() : next;
}

void ClientDriver::end_attempt(std::size_t attempt, Result<Greeting> outcome) {
  if (std::exchange(attempts_[attempt].has_ended, true)) return;
  search_->record(now(), attempt, std::move(outcome));
  wake_at(now() + kClientTurn);
}

client::Failover::SearchResult ClientDriver::take_search_result() {
  if (!search_ || !search_->is_over()) return std::nullopt;
  auto found = search_->result();
  for (std::size_t i = 0; found && i < attempts_.size(); ++i) {
    if (search_->plan().order[i] == found->endpoint) found_link_ = attempts_[i].link;
  }
  return found;
}

}  // namespace headrace::sim
