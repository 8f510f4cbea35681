#include "nodes/runtime/links.h"

#include <algorithm>
#include <utility>

#include "headrace/limits/fields.h"
#include "headrace/limits/membership.h"
#include "headrace/limits/node.h"
#include "nodes/threads/clock.h"

namespace headrace::runtime {

namespace {

// A dial that is over soon keeps no old greetings for somebody who comes up later.
constexpr std::chrono::seconds kDialKept{5};
constexpr std::chrono::seconds kParkedKept{15};
constexpr std::size_t kDialFrames = 8;  // the newest frames wait during the certificate exchange
constexpr Millis kUnanswered{400};      // a dial that is used after this time has had no answer
// Longer than it takes until each of a few hundred members was pinged: otherwise each ping is a
// dial.
constexpr Millis kLookAgain{5'000};     // A secure node may start at that address later.
constexpr std::chrono::seconds kIdleKept{300};
constexpr std::chrono::seconds kSweepEvery{5};
constexpr Millis kLookAtMovesEvery{50};
constexpr Millis kMoveStallsAfter{2'000};

std::size_t index(wire::Lane lane) { return static_cast<std::size_t>(lane); }

Result<std::optional<transport::Endpoint>> parse_optional(const std::string& text) {
  if (text.empty()) return std::nullopt;
  auto endpoint = transport::Endpoint::parse(text);
  if (!endpoint) return fail(endpoint.error());
  return std::optional(*endpoint);
}

}  // namespace

Links::~Links() {
  for (const auto& [node, link] : links_) transport_.close_link(link.id);
  for (const auto& [endpoint, dial] : dials_) transport_.close_link(dial.id);
  for (const auto& [node, link] : parked_) transport_.close_link(link.id);
}

wire::FrameHead Links::head(const NodeId& to, Incarnation incarnation) const {
  return {.cluster = self_.cluster,
          .sender = self_.node,
          .sender_incarnation = self_.incarnation,
          .receiver = to,
          .receiver_incarnation = incarnation};
}

Result<void> Links::reach(const Reach& reach) {
  if (!reach.route.empty()) return reach_leaf(reach);
  const auto told_data = parse_optional(reach.data);
  if (!told_data) return fail(told_data.error());
  const auto told_control = transport::Endpoint::parse(reach.control);
  if (!told_control) return fail(told_control.error());
  const auto found = links_.find(reach.node);
  const bool restarted = found != links_.end() && found->second.reach.incarnation != reach.incarnation;
  // A leaf has learned of the restart over this link, so its connections are new already.
  if (restarted && !self_.leaf) unreach(reach.node);
  const auto host = host_of(reach, *told_control);
  if (!host) {
    drop_link(reach.node);
    sought_[reach.node] = reach;
    return {};
  }
  sought_.erase(reach.node);
  const transport::Endpoint control{*host, told_control->port};
  if (const auto kept = links_.find(reach.node); kept != links_.end() && kept->second.control == control) {
    Link& link = kept->second;
    if (restarted) {
      drop_all(link);
      for (auto& lane : link.lanes) lane.frames.set_head(head(reach.node, reach.incarnation));
    }
    link.reach = reach;
    link.is_checked = false;
    return moving_.contains(reach.node) ? Result<void>{} : point_data_lane(link);
  }
  drop_link(reach.node);
  const auto parked = parked_.extract(reach.node);
  const bool resumes = parked && parked.mapped().control == control && parked.mapped().incarnation == reach.incarnation;
  if (parked && !resumes) transport_.close_link(parked.mapped().id);
  const auto id = resumes ? Result<transport::LinkId>(parked.mapped().id) : transport_.open_link(control);
  if (!id) return fail(id.error());
  add_link(*id, reach, control);
  auto pointed = point_data_lane(links_.at(reach.node));
  if (!pointed) drop_link(reach.node);
  return pointed;
}

Result<void> Links::point_data_lane(const Link& link) {
  const auto told = parse_optional(link.reach.data);
  if (!told || !*told) return {};
  return transport_.set_endpoint(link.id, wire::Lane::kData, {link.control.host, (*told)->port});
}

Result<void> Links::reach_leaf(const Reach& reach) {
  const auto route = transport::RoutingId::parse(reach.route);
  if (!route) return fail(Code::kInvalid, "the routing id of its connections is invalid");
  const auto found = links_.find(reach.node);
  if (found != links_.end() && found->second.reach.incarnation == reach.incarnation &&
      found->second.reach.route == reach.route)
    return {};
  unreach(reach.node);
  add_link(transport_.open_leaf_link(*route), reach, {});
  return {};
}

void Links::add_link(transport::LinkId id, const Reach& reach, const transport::Endpoint& control) {
  const wire::FrameBuilder frames(head(reach.node, reach.incarnation));
  links_.emplace(reach.node, Link{id, reach, control, {Lane{frames}, Lane{frames}}});
  nodes_.emplace(id, reach.node);
}

void Links::on_answered(transport::LinkId link) {
  for (const auto& [endpoint, dial] : dials_) {
    if (dial.id == link) addresses_.on_seed_answered(dial.host);
  }
}

void Links::unreach(const NodeId& node) {
  sought_.erase(node);
  // Without a link, the node has lost it earlier, and is now forgotten.
  links_.contains(node) ? addresses_.reset(node) : addresses_.forget(node);
  drop_link(node);
}

void Links::drop_link(const NodeId& node) {
  const auto found = links_.find(node);
  if (found == links_.end()) return;
  moving_.erase(node);
  guessing_.erase(node);
  drop_all(found->second);
  if (const Link& link = found->second; transport_.is_connecting(link.id)) {
    parked_[node] = {link.id, link.reach.incarnation, link.control, mono_now()};
  } else {
    transport_.close_link(link.id);
  }
  nodes_.erase(found->second.id);
  links_.erase(found);
}

// Returns a numeric address, or nothing while a name is looked up.
std::optional<std::string> Links::host_of(const Reach& reach, const transport::Endpoint& told) {
  if (reach.loopback != 0 && reach.loopback == self_.loopback) {
    addresses_.reset(reach.node);
    return "127.0.0.1";
  }
  auto host = addresses_.choose(reach.node, told, reach.hosts);
  if (transport::Endpoint{host}.is_numeric()) return host;
  const auto hosts = names_.addresses(host);
  if (!hosts || hosts->empty()) return std::nullopt;
  return hosts->front();
}

// A large cluster has many links that are never used. Control messages wait for the check of a guess,
// because they would be lost at a wrong address.
void Links::check_address(Link& link) {
  constexpr Millis kGuessCheckedWithin{1'200};
  if (std::exchange(link.is_checked, true) || !addresses_.check(link.reach.node, mono_now())) return;
  link.lanes[index(wire::Lane::kControl)].full = true;
  guessing_[link.reach.node] = mono_now() + kGuessCheckedWithin;
}

std::vector<NodeId> Links::follow_addresses(MonoTime now) {
  for (const auto& [node, host, has_failed] : addresses_.tick(now)) {
    const auto found = links_.find(node);
    if (found == links_.end()) {
      look_again();  // The node may wait for the address of its name.
      continue;
    }
    Link& link = found->second;
    link.control.host = host;
    static_cast<void>(transport_.set_endpoint(link.id, wire::Lane::kControl, link.control));
    link.lanes[index(wire::Lane::kData)].full = true;
    moving_[node] = has_failed ? now : now + kMoveStallsAfter;
    look_at_moves_ = has_failed ? now : now + kLookAtMovesEvery;  // libzmq may still hold a frame.
  }
  std::erase_if(guessing_, [&](const auto& guess) {
    if (now < guess.second && addresses_.is_in_question(guess.first)) return false;
    on_room(links_.at(guess.first).id, wire::Lane::kControl);
    return true;
  });
  std::vector<NodeId> roomy;
  if (moving_.empty() || now < look_at_moves_) return roomy;
  look_at_moves_ = now + kLookAtMovesEvery;
  const auto unsent = nodes_of(transport_.links_with_unsent_data()), sending = sending_to();
  for (const auto& [node, until] : std::map(moving_)) {
    if (now < until && std::ranges::count(unsent, node) > 0) {
      if (std::ranges::count(sending, node) > 0) moving_[node] = now + kMoveStallsAfter;
      continue;
    }
    moving_.erase(node);
    const Link& link = links_.at(node);
    static_cast<void>(point_data_lane(link));
    if (on_room(link.id, wire::Lane::kData)) roomy.push_back(node);
  }
  return roomy;
}

MonoTime Links::next_timer() const {
  const bool has_nothing = links_.empty() && dials_.empty() && sought_.empty() && parked_.empty();
  auto next = std::min({has_nothing ? kNever : sweep_at_, addresses_.next(), moving_.empty() ? kNever : look_at_moves_});
  for (const auto& [node, until] : guessing_) next = std::min(next, until);
  return next;
}

std::optional<transport::Endpoint> Links::endpoint_of(const NodeId& node) const {
  const auto found = links_.find(node);
  if (found == links_.end()) return std::nullopt;
  return transport_.dialled(found->second.control);
}

bool Links::fits(BytesView message) {
  if (message.size() <= wire::kMessageBytes) return true;
  ++dropped_messages_;
  return false;
}

void Links::append(const NodeId& to, wire::Lane lane, BytesView message) {
  const auto found = links_.find(to);
  if (found == links_.end()) {
    ++dropped_messages_;
    return;
  }
  if (!fits(message)) return;
  auto& link = found->second;
  check_address(link);
  auto& way = link.lanes[index(lane)];
  const auto before = way.frames.bytes();
  way.frames.append(message);
  waiting_bytes_ += way.frames.bytes() - before;
  if (!way.dirty) dirty_.emplace_back(to, lane);
  way.dirty = true;
  if (link.bytes() > limits::kLinkBytes || waiting_bytes_ > limits::kLinksBytes) make_room(link);
}

void Links::append_endpoint(const std::string& endpoint, BytesView message, MonoTime now,
                            const NodeId& to) {
  if (!fits(message)) return;
  const auto where = transport::Endpoint::parse(endpoint);
  if (!where) return append_dial(endpoint, where, message, now, to);
  const auto hosts = where->is_numeric() ? std::optional(addresses_.all_hosts(to, *where)) : names_.addresses(where->host);
  if (!hosts) {
    if (nameless_.size() < limits::kSeeds) nameless_[endpoint] = message;
    return;
  }
  if (hosts->empty() && missing_.size() < kNoted && missing_.insert(where->host).second) {
    notes_.push_back({LogCode::warning("network.host_unresolved"),
                      "cannot resolve host " + where->host + " to connect to " + endpoint + "; will retry"});
  }
  // To each of its addresses: somebody else may listen at another.
  for (const auto& host : *hosts) {
    const transport::Endpoint at{host, where->port};
    append_dial(at.text(), at, message, now, to);
  }
}

// Some name has an address now.
void Links::look_again() {
  const auto now = mono_now();
  for (const auto& [endpoint, message] : std::exchange(nameless_, {})) {
    append_endpoint(endpoint, message, now);
  }
  for (const auto& [node, sought] : std::exchange(sought_, {})) static_cast<void>(reach(sought));
}

void Links::append_dial(const std::string& key, const Result<transport::Endpoint>& where,
                        BytesView message, MonoTime now, const NodeId& to) {
  auto found = dials_.find(key);
  if (found == dials_.end()) {
    const auto id = where ? transport_.open_link(*where) : fail(where.error());
    if (!id) {
      ++dropped_messages_;
      return;
    }
    Dial dial{*id, wire::FrameBuilder(head(NodeId{}, 0)), now, now + kUnanswered, {}, where->host};
    found = dials_.emplace(key, std::move(dial)).first;
  }
  if (now >= found->second.look_at) {
    transport_.look_for_certificate_server(found->second.id);
    found->second.look_at = now + kLookAgain;
  }
  found->second.used = now;
  found->second.frames.set_head(head(to, 0));
  found->second.frames.append(message);
}

void Links::append_client(BytesView routing_id, BytesView message) {
  if (!fits(message)) return;
  auto found = clients_.find(routing_id);
  if (found == clients_.end()) {
    found = clients_.emplace(Bytes(routing_id), wire::FrameBuilder(head(NodeId{}, 0))).first;
  }
  found->second.append(message);
}

bool Links::emit(const NodeId& to, Bytes& frame) {
  const auto found = links_.find(to);
  if (found == links_.end()) {
    ++dropped_frames_;
    return true;
  }
  check_address(found->second);
  auto& way = found->second.lanes[index(wire::Lane::kData)];
  if (way.full) return false;
  switch (transport_.send(found->second.id, wire::Lane::kData, frame)) {
    case transport::Sent::kQueued: return true;
    case transport::Sent::kFull: way.full = true; return false;
    case transport::Sent::kClosed: break;
  }
  ++dropped_frames_;
  return true;
}

void Links::flush(std::vector<Bytes>& gone) {
  if (named_.exchange(false)) look_again();
  for (const auto& [node, lane] : dirty_) {
    const auto found = links_.find(node);
    if (found == links_.end()) continue;
    found->second.lanes[index(lane)].dirty = false;
    flush(found->second, lane);
  }
  dirty_.clear();
  for (auto& [endpoint, dial] : dials_) flush_dial(dial);
  for (auto& [routing_id, frames] : clients_) {
    const auto client = transport::RoutingId::parse(routing_id);
    bool here = client.has_value();
    while (here && !frames.empty()) {
      auto frame = frames.take();
      const auto sent = transport_.reply(*client, frame);
      // One that does not read misses this; it repeats its calls.
      if (sent != transport::Sent::kQueued) ++dropped_frames_;
      here = sent != transport::Sent::kClosed;
    }
    if (!here) gone.push_back(routing_id);
  }
  clients_.clear();
}

void Links::flush(Link& link, wire::Lane lane) {
  auto& way = link.lanes[index(lane)];
  const auto before = way.frames.bytes();
  while (!way.full && !way.frames.empty()) {
    auto frame = way.frames.take();
    const auto sent = transport_.send(link.id, lane, frame);
    if (sent == transport::Sent::kClosed) ++dropped_frames_;
    way.full = sent == transport::Sent::kFull;
    if (way.full) way.frames.put_back(std::move(frame));
  }
  waiting_bytes_ -= before - way.frames.bytes();
}

// Each turn closes its frame. An open frame would collect the greetings of hours.
void Links::flush_dial(Dial& dial) {
  while (!dial.frames.empty()) dial.waiting.push_back(dial.frames.take());
  for (; !dial.waiting.empty(); dial.waiting.erase(dial.waiting.begin())) {
    const auto sent = transport_.send(dial.id, wire::Lane::kControl, dial.waiting.front());
    if (sent == transport::Sent::kFull && dial.waiting.size() <= kDialFrames) return;
    if (sent != transport::Sent::kQueued) ++dropped_frames_;
  }
}

bool Links::idle() const {
  return waiting_bytes_ == 0 &&
         std::ranges::all_of(dials_, [](const auto& dial) { return dial.second.waiting.empty(); });
}

std::vector<NodeId> Links::nodes_of(const std::vector<transport::LinkId>& links) const {
  std::vector<NodeId> nodes;
  for (const auto link : links) {
    if (const auto node = nodes_.find(link); node != nodes_.end()) nodes.push_back(node->second);
  }
  return nodes;
}

std::optional<NodeId> Links::on_room(transport::LinkId link, wire::Lane lane) {
  const auto node = nodes_.find(link);
  if (node == nodes_.end() || (lane == wire::Lane::kData && moving_.contains(node->second))) return std::nullopt;
  auto& found = links_.at(node->second);
  auto& way = found.lanes[index(lane)];
  way.full = false;
  flush(found, lane);
  if (way.full || lane != wire::Lane::kData) return std::nullopt;
  return node->second;
}

void Links::drop_all(Link& link) {
  waiting_bytes_ -= link.bytes();
  for (auto& way : link.lanes) {
    dropped_frames_ += way.frames.frames();
    way.frames.clear();
  }
}

void Links::drop_oldest(Link& link) {
  auto& data = link.lanes[index(wire::Lane::kData)];
  auto& control = link.lanes[index(wire::Lane::kControl)];
  auto& larger = data.frames.bytes() >= control.frames.bytes() ? data : control;
  waiting_bytes_ -= larger.frames.take().size();
  ++dropped_frames_;
}

void Links::make_room(Link& last) {
  while (last.bytes() > limits::kLinkBytes) drop_oldest(last);
  while (waiting_bytes_ > limits::kLinksBytes) {
    const auto largest = std::max_element(
        links_.begin(), links_.end(),
        [](const auto& a, const auto& b) { return a.second.bytes() < b.second.bytes(); });
    drop_oldest(largest->second);
  }
}

void Links::sweep(MonoTime now) {
  if (now < sweep_at_) return;
  sweep_at_ = now + kSweepEvery;
  if (!sought_.empty()) look_again();
  const auto close_unused = [&](auto& links, Nanos kept) {
    std::erase_if(links, [&](const auto& entry) {
      if (now - entry.second.used < kept || transport_.is_connecting(entry.second.id)) return false;
      transport_.close_link(entry.second.id);
      return true;
    });
  };
  close_unused(dials_, kDialKept);
  close_unused(parked_, kParkedKept);
  transport_.close_idle(kIdleKept);
}

void Links::metrics(MetricList& out) const {
  out.counter("headrace_link_frames_dropped_total", dropped_frames_,
              "Outgoing frames that were dropped for lack of room or of a connection.");
  out.counter("headrace_link_messages_dropped_total", dropped_messages_,
              "Outgoing messages that had no link to their node or were too large.");
  out.gauge("headrace_link_queue_bytes", waiting_bytes_,
            "Bytes of frames that wait for a connection to take them.");
}

}  // namespace headrace::runtime
