#include "nodes/runtime/links.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "headrace/limits/fields.h"
#include "headrace/limits/membership.h"
#include "headrace/limits/node.h"
#include "nodes/threads/clock.h"
#include "transport/system/interfaces.h"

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
  const auto control = way_to(reach, *told_control);
  const auto data = *told_data ? way_to(reach, **told_data) : std::nullopt;
  if (!control || (*told_data && !data)) {
    unreach(reach.node);
    sought_[reach.node] = reach;
    return {};
  }
  const auto found = links_.find(reach.node);
  if (found != links_.end()) {
    auto& link = found->second;
    const bool restarted = link.reach.incarnation != reach.incarnation;
    // A leaf has learned of the restart over this link, so its connections are new already.
    if (link.control == *control && (!restarted || self_.leaf)) {
      if (restarted) {
        drop_all(link);
        for (auto& lane : link.lanes) lane.frames.set_head(head(reach.node, reach.incarnation));
      }
      link.reach = reach;
      return data ? transport_.set_data_endpoint(link.id, *data) : Result<void>{};
    }
    unreach(reach.node);
  }
  if (const auto entry = parked_.extract(reach.node)) {
    const Parked& link = entry.mapped();
    if (link.control == *control && link.incarnation == reach.incarnation) {
      add_link(link.id, reach, *control);
      return data ? transport_.set_data_endpoint(link.id, *data) : Result<void>{};
    }
    transport_.close_link(link.id);
  }
  const auto id = transport_.open_link(*control, data);
  if (!id) return fail(id.error());
  add_link(*id, reach, *control);
  return {};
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
    if (dial.id == link && answered_.size() < limits::kSeeds) answered_.insert(dial.host);
  }
}

void Links::unreach(const NodeId& node) {
  sought_.erase(node);
  const auto found = links_.find(node);
  if (found == links_.end()) {
    heard_.erase(node);  // The node has lost its link earlier, and is now forgotten.
    return;
  }
  drop_all(found->second);
  if (const Link& link = found->second; transport_.is_connecting(link.id)) {
    parked_[node] = {link.id, link.reach.incarnation, link.control, mono_now()};
  } else {
    transport_.close_link(link.id);
  }
  nodes_.erase(found->second.id);
  links_.erase(found);
}

std::string Links::host_of(const Reach& reach, const std::string& told) const {
  if (reach.loopback != 0 && reach.loopback == self_.loopback) return "127.0.0.1";
  // Behind NAT, the leaf's own network may have the same numbers as a network of the store.
  for (const auto& host : reach.hosts) {
    if (answered_.contains(host)) return host;
  }
  const auto heard = heard_.find(reach.node);
  if (reach.hosts.empty() && heard == heard_.end()) return told;
  std::vector<std::string> hosts{told};
  std::copy_if(reach.hosts.begin(), reach.hosts.end(), std::back_inserter(hosts),
               [](const auto& host) { return !transport::Endpoint{host}.is_link_local(); });
  if (auto near = transport::nearest(hosts)) return *near;
  return heard != heard_.end() ? heard->second : told;
}

// What to dial; nothing while the address of a name is looked up.
std::optional<transport::Endpoint> Links::way_to(const Reach& reach, transport::Endpoint told) {
  told.host = host_of(reach, told.host);
  if (told.is_numeric()) return told;
  const auto hosts = names_.addresses(told.host);
  if (!hosts || hosts->empty()) return std::nullopt;
  told.host = hosts->front();
  return told;
}

void Links::heard(const NodeId& node, const std::string& host) {
  const auto reached = links_.find(node);
  const auto known = heard_.find(node);
  if (known != heard_.end()) {
    // One that is heard over several networks is not dialled anew each time.
    const auto* hosts = reached != links_.end() ? &reached->second.reach.hosts : nullptr;
    const bool holds = hosts != nullptr && !hosts->empty()
                           ? std::find(hosts->begin(), hosts->end(), known->second) != hosts->end()
                           : transport::nearest({known->second}).has_value();
    if (known->second == host || holds) return;
  }
  if (heard_.size() >= limits::kMembers) heard_.clear();  // it will be heard again
  heard_[node] = host;
  if (reached != links_.end()) static_cast<void>(reach(Reach(reached->second.reach)));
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
  if (!where || where->is_numeric()) return append_dial(endpoint, where, message, now, to);
  const auto hosts = names_.addresses(where->host);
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
  if (node == nodes_.end()) return std::nullopt;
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
