#include "tests/unit/peer/peer_world.h"

#include <algorithm>

#include "core/engine/store_parts.h"
#include "core/wire/frame.h"

namespace headrace {

NewJob new_job(const std::string& topic) {
  NewJob job;
  job.topic = topic;
  return job;
}

wire::Kind kind_of(BytesView message) {
  wire::Reader in(message);
  in.array(UINT32_MAX);
  return static_cast<wire::Kind>(in.u64());
}

bool is_receipt(BytesView message) {
  wire::Reader in(message);
  in.array(UINT32_MAX);
  return in.u64() == wire::number(wire::Kind::kAnswer) && in.u64() >> 62 == 1;
}

TestPeer& PeerWorld::add(std::uint64_t number, bool with_store, const std::string& owner,
                         bool daemon) {
  PeerConfig config;
  config.id = NodeId::from_halves(number << 40, number);
  config.incarnation = 1000 + number;
  config.seed = number;
  config.name = "node-" + std::to_string(number);
  config.control_endpoint = "c" + std::to_string(number);
  config.data_endpoint = "d" + std::to_string(number);
  if (!peers.empty()) config.seeds = {"c1"};
  config.owner = owner;
  config.has_store = with_store;
  config.daemon = daemon;
  return open(std::move(config));
}

TestPeer& PeerWorld::add_leaf(std::uint64_t number, IdentityPtr identity) {
  PeerConfig config;
  config.leaf_key = Bytes(32, 'k').replace(0, std::to_string(number).size(), std::to_string(number));
  if (identity) {
    config.credential = identity->name;
    config.credential_key = identity->key;
  }
  config.id = trust::leaf_id(config.credential_key, config.leaf_key);
  config.incarnation = 1000 + number;
  config.seed = number;
  config.name = "leaf-" + std::to_string(number);
  config.seeds = {"c1"};
  TestPeer& leaf = open(std::move(config));
  leaf.identity = std::move(identity);
  return leaf;
}

void PeerWorld::close_connection(TestPeer& leaf, TestPeer& store) {
  store.peer->on_connection_closed(now_at(store), leaf.routes.at(store.id()));
  settle();
}

void PeerWorld::send_as_leaf(TestPeer& leaf, TestPeer& store, const std::vector<Bytes>& messages) {
  wire_.push_back({&store, framed(head(leaf, store), messages), wire::Lane::kControl,
                   leaf.routes.at(store.id()), leaf.identity});
  settle();
}

// A leaf asks its seeds under its ID as the routing ID.
TestPeer* PeerWorld::at_route(BytesView route) {
  for (auto& one : peers) {
    if (!one->peer->config().is_leaf() || one->cut) continue;
    if (route == one->id().raw()) return one.get();
    for (const auto& [store, own] : one->routes) {
      if (own == route) return one.get();
    }
  }
  return nullptr;
}

TestPeer& PeerWorld::open(PeerConfig config) {
  auto one = std::make_unique<TestPeer>();
  if (configure) configure(config);
  if (prepare_store) prepare_store(one->store);
  one->peer = std::make_unique<Peer>(config, one->events);
  std::unique_ptr<Snapshot> snapshot;
  if (config.has_store) snapshot = std::move(*one->store.snapshot());
  REQUIRE(one->peer->open(now, snapshot.get()));
  snapshot.reset();
  peers.push_back(std::move(one));
  return *peers.back();
}

bool PeerWorld::connects(const TestPeer& from, const TestPeer* to, wire::Lane lane) const {
  return to != nullptr && !to->cut && !from.cut && !(blocks && blocks(from, *to, lane));
}

TestPeer* PeerWorld::at_endpoint(const std::string& endpoint) {
  for (auto& one : peers) {
    if (one->peer->config().control_endpoint == endpoint) return one.get();
  }
  return nullptr;
}

Bytes PeerWorld::framed(const wire::FrameHead& head, const std::vector<Bytes>& messages) {
  wire::FrameBuilder builder(head);
  for (const auto& message : messages) builder.append(message);
  return builder.take();
}

wire::FrameHead PeerWorld::head(const TestPeer& from, const TestPeer& to) const {
  return {wire::kProtocolVersion,
          wire::cluster_hash("default"),
          from.id(),
          from.peer->config().incarnation,
          to.id(),
          to.peer->config().incarnation};
}

wire::FrameHead PeerWorld::client_head(const TestPeer& to) const {
  return {wire::kProtocolVersion,       wire::cluster_hash("default"), {}, 0, to.id(),
          to.peer->config().incarnation};
}

void PeerWorld::frame(TestPeer& to, BytesView bytes, BytesView client, wire::Lane lane) {
  auto keep = std::make_shared<const Bytes>(bytes);
  to.peer->on_frame(now_at(to), lane, client, *keep, keep);
}

std::vector<Bytes> PeerWorld::ask(TestPeer& to, const Bytes& message, const Bytes& client) {
  to.to_clients[client].clear();
  frame(to, framed(client_head(to), {message}), client);
  settle();
  return to.to_clients[client];
}

void PeerWorld::carry(TestPeer& one, Action& action) {
  if (observes) observes(one, action);
  const auto& config = one.peer->config();
  wire::FrameHead from{wire::kProtocolVersion,
                       wire::cluster_hash(config.cluster),
                       config.id,
                       config.incarnation,
                       {},
                       0};
  const auto frame_for = [&](const TestPeer* to, const Bytes& message) {
    if (to->has_other_version != one.has_other_version) ++from.version;
    return framed(from, {message});
  };
  if (auto* send = std::get_if<Send>(&action)) {
    seen.emplace_back(send->to, send->message);
    from.receiver = send->to;
    if (send->to == config.id) {
      from.receiver_incarnation = config.incarnation;
      return wire_.push_back({&one, framed(from, {send->message}), send->lane});
    }
    const auto reach = one.reached.find(send->to);
    if (reach == one.reached.end()) return;
    if (loses && loses(send->message)) return;
    if (alters) alters(send->message);
    from.receiver_incarnation = reach->second.incarnation;
    const Bytes& route = reach->second.route;
    auto* to = route.empty() ? at_endpoint(reach->second.control) : at_route(route);
    if (connects(one, to, send->lane)) {
      wire_.push_back({to, frame_for(to, send->message), send->lane,
                       config.is_leaf() ? one.routes.at(send->to) : Bytes{}, one.identity});
    }
  } else if (auto* mail = std::get_if<SendEndpoint>(&action)) {
    auto* to = at_endpoint(mail->endpoint);
    from.receiver = mail->to;
    if (connects(one, to, wire::Lane::kControl)) {
      wire_.push_back({to, frame_for(to, mail->message), wire::Lane::kControl,
                       Bytes(config.is_leaf() ? config.id.raw() : BytesView{}), one.identity});
    }
  } else if (auto* client = std::get_if<SendClient>(&action)) {
    one.to_clients[client->routing_id].push_back(client->message);
    if (auto* leaf = at_route(client->routing_id); connects(one, leaf, wire::Lane::kControl))
      wire_.push_back({leaf, frame_for(leaf, client->message), wire::Lane::kControl});
  } else if (auto* reach = std::get_if<Reach>(&action)) {
    one.reached[reach->node] = *reach;
    if (config.is_leaf()) one.routes.try_emplace(reach->node, "route-" + std::to_string(++last_route_));
  } else if (auto* unreach = std::get_if<Unreach>(&action)) {
    one.routes.erase(unreach->node);
    one.reached.erase(unreach->node);
  } else if (auto* start = std::get_if<StartJob>(&action)) {
    one.started.push_back(*start);
  } else if (auto* stop = std::get_if<StopJob>(&action)) {
    one.stopped.insert(stop->run);
  } else if (auto* answer = unbox_if<AnswerCall>(action)) {
    REQUIRE(one.answers.emplace(answer->call, answer->answer).second);  // once each
  } else if (auto* subscribe = unbox_if<ClientSubscribe>(action)) {
    one.subscribed.push_back(*subscribe);
  } else if (auto* gone = std::get_if<ClientUnsubscribe>(&action)) {
    one.unsubscribed.push_back(gone->subscription);
  } else if (auto* publish = unbox_if<ClientPublish>(action)) {
    one.published.push_back(*publish);
  } else if (auto* serve = unbox_if<ServeCall>(action)) {
    one.serves.push_back(*serve);
  } else if (auto* note = std::get_if<Note>(&action)) {
    one.notes.push_back(note->text);
  } else if (std::holds_alternative<RevocationsChanged>(action)) {
    ++one.revocation_changes;
  }
}

bool PeerWorld::turn(TestPeer& one) {
  if (one.frozen) return false;
  if (one.peer->next_timer(now_at(one)) <= now_at(one).mono) one.peer->tick(now_at(one));
  auto output = one.peer->end_turn(now_at(one));
  bool moved = !output.commits.empty() || !output.reads.empty() || !output.actions.empty();
  for (const auto& commit : output.commits) {
    REQUIRE(one.store.write(commit.batch, commit.level == Level::kDisk));
    one.synced = commit.number;
  }
  for (auto& action : output.actions) carry(one, action);
  if (!one.disk_stands_still && std::exchange(one.told, one.synced) != one.synced) {
    one.peer->on_commit(now, one.synced, one.synced);
    moved = true;
  }
  for (auto& read : output.reads) one.reads.push_back(std::move(read));
  if (!one.reads.empty() && !one.reads_stand_still) {
    auto snapshot = one.store.snapshot();
    REQUIRE(snapshot);
    for (auto& read : std::exchange(one.reads, {})) one.peer->on_read(now_at(one), read.task(**snapshot));
    moved = true;
  }
  return moved;
}

bool PeerWorld::is_delayed(Frame& frame) {
  if (rate > 0 && frame.due == MonoTime{}) {
    MonoTime& busy = busy_until_[{frame.to, frame.lane}];
    frame.due = busy = std::max(busy, now.mono) + Micros{frame.bytes.size() * 1'000'000 / rate};
  }
  return frame.to->frozen || frame.due > now.mono;
}

void PeerWorld::settle() {
  for (int rounds = 0;; ++rounds) {
    REQUIRE(rounds < 5000);
    bool moved = false;
    for (auto& one : peers) moved |= turn(*one);
    for (auto& one : peers) {  // Some turns of a large add have no output.
      const auto* store = one->peer->store();
      moved |= !one->frozen && store != nullptr && store->owner->admission().has_large_adds() &&
               store->owner->next_timer(now_at(*one)) <= now_at(*one).mono;
    }
    for (auto& mail : std::exchange(wire_, {})) {
      if (is_delayed(mail)) {
        wire_.push_back(std::move(mail));
        continue;
      }
      moved = true;
      ++frames;
      const auto keep = std::make_shared<const Bytes>(std::move(mail.bytes));
      mail.to->peer->on_frame(now_at(*mail.to), mail.lane, mail.route, *keep, keep, mail.identity);
    }
    if (!moved) break;
  }
  for (const auto& one : peers) one->peer->invariants();
}

void PeerWorld::advance(Nanos duration) {
  const auto end = now.mono + duration;
  while (now.mono < end) {
    auto next = end;
    for (auto& one : peers) {
      if (one->frozen) continue;
      const MonoTime timer = std::min(end, one->peer->next_timer(now_at(*one))) + one->slept;
      next = std::min(next, std::max(now.mono + Millis{1}, timer));
    }
    if (rate > 0) next = std::min(next, now.mono + Millis{20});
    now.wall += std::chrono::ceil<Micros>(next - now.mono);
    now.mono = next;
    settle();
  }
}

void PeerWorld::meet() {
  settle();
  REQUIRE(until([&] {
    const auto count = [&](const auto& matches) {
      return static_cast<std::size_t>(
          std::ranges::count_if(peers, [&](const auto& one) { return matches(one->peer->config()); }));
    };
    const auto stores = count([](const PeerConfig& config) { return config.has_store; });
    const auto leaves = count([](const PeerConfig& config) { return config.is_leaf(); });
    for (auto& one : peers) {
      const PeerConfig& config = one->peer->config();
      const auto known = config.is_leaf() ? 1 + stores : peers.size() - (config.has_store ? 0 : leaves);
      if (!one->peer->ready() || one->peer->members(now).size() != known) return false;
    }
    return true;
  }));
  advance(Millis{1000});
}

Result<void> PeerWorld::restart(TestPeer& one) const {
  auto config = one.peer->config();
  ++config.incarnation;
  config.seed += 1000;  // The tokens of a new life must differ from those of the last one.
  one.peer = std::make_unique<Peer>(config, one.events);
  one.reached.clear();
  one.routes.clear();
  one.reads.clear();  // they lead into the Peer that has ended
  return one.peer->open(now_at(one), config.has_store ? one.store.snapshot().value().get() : nullptr);
}

void PeerWorld::hand_over(TestPeer& from, bool retire) {
  const auto is_done = [&](call::HandOver::Step step) {
    const auto number = next_call();
    from.peer->ask(now_at(from), number, call::HandOver{step, "", retire}, kNever);
    settle();
    Headway headway;
    REQUIRE(call::from_bytes(std::get<Bytes>(from.answers.at(number).value()), headway));
    return headway.awaited.empty();
  };
  REQUIRE(until([&] { return is_done(call::HandOver::Step::kGo); }));
  if (!retire) is_done(call::HandOver::Step::kStay);
}

void PeerWorld::finish(TestPeer& at, std::size_t i, JobEnd end) {
  at.peer->on_job_ended(now_at(at), at.started.at(i).run, std::move(end), Millis{1});
  settle();
}

}  // namespace headrace
