#include "transport/dialling/dealers.h"

#include <algorithm>
#include <utility>

#include "core/trust/shared_authority.h"
#include "headrace/limits/sockets.h"
#include "transport/lost_addresses.h"
#include "transport/sockets.h"
#include "transport/unix/unix_socket.h"

namespace headrace::transport {
namespace {

constexpr int kMadeFree = 8;  // The most DEALERs closed at a time to free descriptors.
// A DEALER that is closed to make room, or for another address, may still hold messages for a live peer.
constexpr Millis kEvictLinger{250};
constexpr std::size_t kLooksAtOnce = 8;

constexpr std::array kLanes{Lane::kControl, Lane::kData};

std::size_t index(Lane lane) { return static_cast<std::size_t>(lane); }

}  // namespace

bool Dealers::Dealer::has_room() {
  if (sender) return sender->has_room();
  must_ask = true;
  return socket && (socket.get(zmq::sockopt::events) & ZMQ_POLLOUT) != 0;
}

Result<LinkId> Dealers::open_link(const Endpoint& control, const std::optional<Endpoint>& data) {
  if (auto good = check_dialable(control); !good) return fail(good.error());
  if (data) {
    if (auto good = check_dialable(*data); !good) return fail(good.error());
  }
  const LinkId id{++links_made_};
  links_[id].endpoints = {control, data};
  // libzmq gives a known routing id to the newest connection, so a leaf's id must not be guessable.
  if (options_.leaf) links_[id].leaf_id = RoutingId::new_client();
  return id;
}

Result<void> Dealers::set_endpoint(LinkId id, Lane lane, const Endpoint& to) {
  const auto found = links_.find(id);
  if (found == links_.end()) return fail(Code::kNotFound, "no such link");
  if (auto good = check_dialable(to); !good) return good;
  Link& link = found->second;
  if (std::exchange(link.endpoints[index(lane)], to) == to || !link.dealers[index(lane)]) return {};
  drop_dealer(link.dealers[index(lane)], lane, kEvictLinger);
  auto* next = options_.leaf ? open_dealer(link, lane) : nullptr;
  if (next == nullptr) return {};
  // tell_room() completes the connection of a full lane.
  next->full = true;
  std::erase_if(full_, [&](const LaneOf& one) { return one.link == id && one.lane == lane; });
  full_.push_back({id, lane});
  return {};
}

void Dealers::close_link(LinkId id) {
  const auto found = links_.find(id);
  if (found == links_.end()) return;
  for (const auto lane : kLanes) drop_dealer(found->second.dealers[index(lane)], lane, Millis{0});
  links_.erase(found);
  std::erase_if(full_, [id](const LaneOf& lane) { return lane.link == id; });
}

bool Dealers::is_connecting(LinkId id) {
  return std::ranges::any_of(kLanes, [&](Lane lane) {
    const Dealer* dealer = dealer_of({id, lane});
    if (dealer == nullptr) return false;
    if (dealer->exchange) return dealer->exchange->has_met_server();
    return dealer->key && dealer->watch.is_connecting(now_ - dealer->opened);
  });
}

std::vector<LinkId> Dealers::distant_handshakes(Lane lane) const {
  constexpr Millis kLongRoundTrip{100};
  std::vector<LinkId> found;
  for (const auto& [id, link] : links_) {
    const auto& dealer = link.dealers[index(lane)];
    if (dealer && dealer->round_trip >= kLongRoundTrip && link.extra_time[index(lane)] == Nanos{} &&
        dealer->watch.is_connecting(now_ - dealer->opened))
      found.push_back(id);
  }
  return found;
}

void Dealers::close_idle(Nanos idle) {
  for (auto& [id, link] : links_) {
    for (const auto lane : kLanes) {
      auto& dealer = link.dealers[index(lane)];
      if (dealer && dealer->watch.is_sending()) dealer->used = now_;
      if (dealer && !dealer->full && now_ - dealer->used >= idle) {
        drop_dealer(dealer, lane, kEvictLinger);
      }
    }
  }
  close_spare();
  // met() is not called for clients and data connections, which also use descriptors.
  for (int i = 0; i < kMadeFree; ++i) keep_reserve(Lane::kControl);
}

std::vector<Endpoint> Dealers::connected_endpoints() const {
  std::vector<Endpoint> dialled;
  for (const auto& [id, link] : links_) {
    for (const auto& dealer : link.dealers) {
      if (dealer && dealer->socket) dialled.push_back(dealer->connected_to);
    }
  }
  return dialled;
}

void Dealers::lost_addresses(const std::vector<std::string>& hosts) const {
  end_connections(hosts, connected_endpoints());
}

Nanos Dealers::longest_exchange_round_trip() const {
  Nanos longest{};
  for (const auto& [id, link] : links_) {
    for (const auto& dealer : link.dealers) {
      if (!dealer) continue;
      longest = std::max(longest, dealer->exchange ? tcp_counts(dealer->exchange->fd()).round_trip
                                                   : dealer->round_trip);
    }
  }
  return longest;
}

std::vector<LinkId> Dealers::links_with_data_to(const Endpoint& peer) const {
  std::vector<LinkId> found;
  for (const auto& [id, link] : links_) {
    const auto& dealer = link.dealers[index(Lane::kData)];
    if (dealer && dealer->connected_to == peer) found.push_back(id);
  }
  return found;
}

std::vector<LinkId> Dealers::links_with_unconnected_data() const {
  std::vector<LinkId> found;
  for (const auto& [id, link] : links_) {
    const auto& dealer = link.dealers[index(Lane::kData)];
    if (dealer && dealer->watch.holds_first()) found.push_back(id);
  }
  return found;
}

// Closes idle control DEALERs beyond `kept_control`, the least recently used first.
void Dealers::close_spare() {
  if (open_[index(Lane::kControl)] <= options_.kept_control) return;
  std::vector<std::optional<Dealer>*> silent;
  for (auto& [id, link] : links_) {
    auto& dealer = link.dealers[index(Lane::kControl)];
    if (dealer && !dealer->full && now_ - dealer->used >= options_.spare_after) {
      silent.push_back(&dealer);
    }
  }
  std::sort(silent.begin(), silent.end(),
            [](const auto* a, const auto* b) { return (*a)->used < (*b)->used; });
  for (auto* dealer : silent) {
    if (open_[index(Lane::kControl)] <= options_.kept_control) return;
    drop_dealer(*dealer, Lane::kControl, kEvictLinger);
  }
}

void Dealers::drop_dealer(std::optional<Dealer>& dealer, Lane lane, Millis linger) {
  if (!dealer) return;
  close_socket(dealer->socket, linger);
  if (dealer->sender) --stats_.unix_sockets;
  dealer.reset();
  --open_[index(lane)];
  --stats_.dealers;
}

// Returns false if no DEALER can be evicted. A DEALER stays until it has accepted a frame.
// Otherwise two lanes could end each other's certificate exchanges for ever, and neither would
// send. A UnixSender cannot linger, so it stays while frames wait.
bool Dealers::evict_oldest(Lane lane) {
  std::optional<Dealer>* oldest = nullptr;
  for (auto& [id, link] : links_) {
    auto& dealer = link.dealers[index(lane)];
    if (!dealer || (dealer->sender ? dealer->sender->has_backlog() : !dealer->watch.has_put()))
      continue;
    if (!oldest || dealer->used < (*oldest)->used) oldest = &dealer;
  }
  if (!oldest) return false;
  drop_dealer(*oldest, lane, kEvictLinger);
  ++stats_.evicted;
  return true;
}

void Dealers::keep_limit(Lane lane, std::size_t to_open) {
  const auto most = lane == Lane::kControl ? options_.max_control : options_.max_data;
  while (open_[index(lane)] + to_open > std::max<std::size_t>(most, 1) && evict_oldest(lane))
    continue;
}

// Incoming connections need descriptors too, so some free descriptors are reserved for them.
void Dealers::keep_reserve(Lane lane) {
  if (!spare_descriptors_.fewer_than(limits::kDescriptorReserve)) return;
  ++stats_.starved;
  if (!evict_oldest(lane)) evict_oldest(lane == Lane::kControl ? Lane::kData : Lane::kControl);
}

Dealers::Dealer* Dealers::dealer_of(const LaneOf& lane) {
  const auto found = links_.find(lane.link);
  if (found == links_.end()) return nullptr;
  auto& dealer = found->second.dealers[index(lane.lane)];
  return dealer ? &*dealer : nullptr;
}

// Both lanes to a secure peer begin with an exchange at the peer's CertificateServer.
Endpoint Dealers::address_for(const Link& link, Lane lane) const {
  const auto first = options_.security.credential ? Lane::kControl : lane;
  return zones_.here(link.endpoints[index(first)].value_or(Endpoint{}));
}

Dealers::Dealer* Dealers::open_dealer(Link& link, Lane lane) {
  keep_limit(lane, 1);
  keep_reserve(lane);
  Dealer dealer{address_for(link, lane), RedialWatch(lane), now_};
  dealer.leaf_id = link.leaf_id;
  dealer.extra_time = link.extra_time[index(lane)];
  const bool tries_unix = lane == Lane::kData && uses_unix_sockets(options_);
  if (auto socket = tries_unix ? unix_connect(dealer.at) : Descriptor()) {
    dealer.sender = std::make_unique<UnixSender>(std::move(socket), *spare_);
    ++stats_.unix_sockets;
  } else if (options_.security.credential) {
    // now_ is old if another thread sends while the Transport's thread waits.
    now_ = steady_now();
    dealer.exchange = begin_exchange(dealer.at);
  } else if (!connect(dealer, lane, dealer.at)) {
    return nullptr;
  }
  ++open_[index(lane)];
  ++stats_.dealers;
  return &link.dealers[index(lane)].emplace(std::move(dealer));
}

Result<void> Dealers::connect(Dealer& dealer, Lane lane, const Endpoint& to) {
  const auto self = dealer.leaf_id.value_or(RoutingId::peer(options_.node, dealers_made_++));
  auto socket = make_dealer(context_, lane, self, Threads::kOneForEachLane);
  if (!socket) return fail(socket.error());
  if (options_.leaf) prepare_for_leaf(*socket, dealer.round_trip);
  if (const auto& credential = options_.security.credential) {
    prepare_after_exchange(*socket, *credential, dealer.key);
  } else {
    socket->set(zmq::sockopt::connect_timeout, static_cast<int>(kTcpConnectTime.count()));
  }
  auto watch = RedialWatch::dial(context_, *socket, lane, to, dealer.extra_time);
  if (!watch) return fail(watch.error());
  dealer.socket = std::move(*socket);
  dealer.connected_to = to;
  dealer.opened = now_;
  dealer.watch = std::move(*watch);
  return {};
}

CertificateClient Dealers::begin_exchange(const Endpoint& at) {
  return {at, options_.security, [this](const trust::Key& key) { return keys_.is_revoked(key); },
          now_};
}

void Dealers::continue_exchange(const LaneOf& lane, Dealer& dealer) {
  if (!dealer.exchange && now_ < dealer.backoff.retry_at()) return;
  if (!dealer.exchange) dealer.exchange = begin_exchange(dealer.at);
  const auto outcome = dealer.exchange->step(now_);
  if (!outcome) return;
  if (!dealer.exchange->revocation().empty()) news_.revoked(dealer.exchange->revocation());
  const bool is_busy =
      dealer.exchange->has_met_server() && !*outcome && outcome->error().code == Code::kUnreachable;
  dealer.exchange.reset();
  const auto usual = options_.leaf ? kLongestLeafRedial : kLongestRedial;
  // Of no effect once the DEALER has a socket.
  dealer.backoff.failed(now_, is_busy ? kLongestBusyRedial : usual,
                        std::uniform_int_distribution(50, 100)(jitter_));
  if (!*outcome) {
    if (outcome->error().code == Code::kForbidden)
      news_.note_once(LogCode::warning("security.dial_refused"), outcome->error().message);
    return;
  }
  const Listener& listener = **outcome;
  if (listener.key && keys_.is_revoked(*listener.key)) return;  // Revoked during the exchange.
  auto to = listener.control;
  if (lane.lane == Lane::kData) {
    const auto& told = links_.at(lane.link).endpoints[index(Lane::kData)];
    to.port = listener.key || !told ? listener.data_port : told->port;
  }
  dealer.key = listener.key;
  dealer.round_trip = listener.round_trip;
  dealer.extra_time = std::max(dealer.extra_time, listener.extra_time);
  keep_limit(lane.lane, 0);  // DEALERs that were still in their exchange could not be evicted.
  static_cast<void>(connect(dealer, lane.lane, to));
}

void Dealers::look_for_certificate_server(LinkId id) {
  const auto found = links_.find(id);
  if (found == links_.end() || options_.security.credential || looks_.size() >= kLooksAtOnce)
    return;
  looks_.push_back(begin_exchange(address_for(found->second, Lane::kControl)));
}

void Dealers::look_at_other_cluster(const Endpoint& node) {
  if (options_.security.credential && looks_.size() < kLooksAtOnce)
    looks_.emplace_back(node, options_.security, nullptr, now_);
}

// If both credentials are bound to their clusters, the shared authority does no harm.
void Dealers::warn_of_shared_authority(const Endpoint& at, const Listener& node) {
  const auto& own = options_.security.credential->certificate;
  if (!node.key || (!node.cluster.empty() && !own.cluster.empty())) return;
  auto warning = trust::shared_authority_warning("the node at " + at.text());
  news_.note_once(warning.code, std::move(warning.text));
}

void Dealers::go_on_looking() {
  std::erase_if(looks_, [this](CertificateClient& look) {
    const auto outcome = look.step(now_);
    if (options_.security.credential) {
      if (outcome && *outcome) warn_of_shared_authority(look.at(), **outcome);
    } else if (outcome && !*outcome && outcome->error().code == Code::kForbidden) {
      news_.note_once(LogCode::warning("security.dial_refused"),
                      outcome->error().message + options_.security.how_to_join);
    }
    return outcome.has_value();
  });
}

Sent Dealers::send(LinkId id, Lane lane, Bytes& frame) {
  const auto found = links_.find(id);
  if (found == links_.end() || !found->second.endpoints[index(lane)]) return Sent::kClosed;
  auto& place = found->second.dealers[index(lane)];
  if (place && !place->full && place->watch.never_connected(now_ - place->opened))
    give_up(found->second, lane);
  Dealer* dealer = place ? &*place : open_dealer(found->second, lane);
  if (dealer == nullptr) return Sent::kClosed;
  if (dealer->full) return Sent::kFull;
  const auto outcome = put(id, *dealer, frame);
  if (outcome == Put::kNoRoute) return Sent::kClosed;
  if (outcome == Put::kDone) {
    dealer->used = now_;
    return Sent::kQueued;
  }
  dealer->full = true;
  full_.push_back({id, lane});
  return Sent::kFull;
}

Put Dealers::put(LinkId id, Dealer& dealer, Bytes& frame) {
  dealer.must_ask = true;
  if (dealer.socket) return dealer.watch.put(dealer.socket, frame, spare_);
  if (!dealer.has_room()) return Put::kFull;
  dealer.sender->put(frame);
  if (dealer.sender->has_backlog() && std::ranges::find(backlogs_, id) == backlogs_.end())
    backlogs_.push_back(id);
  return Put::kDone;
}

void Dealers::go_on_sending() {
  std::erase_if(backlogs_, [this](LinkId id) {
    const auto* dealer = dealer_of({id, Lane::kData});
    if (dealer == nullptr || !dealer->sender) return true;
    dealer->sender->advance(now_);
    if (!dealer->sender->has_failed()) return !dealer->sender->has_backlog();
    fall_back(links_.at(id).dealers[index(Lane::kData)]);
    return true;
  });
}

// Replaces a UnixSender by a DEALER, whose queue is as long as the sender's.
void Dealers::fall_back(std::optional<Dealer>& dealer) {
  auto frames = dealer->sender->take_backlog();
  dealer->sender.reset();
  --stats_.unix_sockets;
  if (!connect(*dealer, Lane::kData, dealer->at)) {
    ++stats_.starved;
    return drop_dealer(dealer, Lane::kData, Millis{0});
  }
  for (auto& frame : frames) dealer->watch.put(dealer->socket, frame, spare_);
}

// Drops a DEALER that libzmq does not dial any more. The next send opens a new one.
void Dealers::give_up(Link& link, Lane lane) {
  auto& dealer = link.dealers[index(lane)];
  const bool timed_out = dealer && dealer->watch.never_connected(now_ - dealer->opened);
  // The time for a handshake doubles twice, because the peer may only be slow.
  Nanos& extra = link.extra_time[index(lane)];
  extra =
      timed_out ? std::min<Nanos>(2 * extra + kFirstFrameWithin, 3 * kFirstFrameWithin) : Nanos{0};
  if (timed_out && dealer->key) {
    news_.note_once(LogCode::warning("network.port_blocked"),
                    "the node at " + dealer->at.text() + " answers, but connecting to its port " +
                        std::to_string(dealer->connected_to.port) +
                        " has failed; check that all three TCP ports of a secure node are open; "
                        "if they are, the node or the network is overloaded");
  }
  drop_dealer(dealer, lane, Millis{0});
}

void Dealers::close_revoked() {
  for (auto& [id, link] : links_) {
    for (const auto lane : kLanes) {
      auto& dealer = link.dealers[index(lane)];
      if (dealer && dealer->key && keys_.is_revoked(*dealer->key))
        drop_dealer(dealer, lane, Millis{0});
    }
  }
}

// The first frame of a connection shows over which interface its sender is reached. Links that were
// dialled over another interface are dialled again.
void Dealers::met(std::string_view source) {
  keep_reserve(Lane::kControl);
  if (!zones_.saw(source)) return;
  for (auto& [id, link] : links_) {
    for (const auto lane : kLanes) {
      auto& dealer = link.dealers[index(lane)];
      if (dealer && dealer->at.is_link_local() && address_for(link, lane) != dealer->at)
        drop_dealer(dealer, lane, Millis{0});
    }
  }
}

// Returns true if the wait must be skipped. A DEALER without room is treated as after a refused
// send, so that tell_room() finds out whether its connection has ended.
bool Dealers::prepare_reading(std::vector<pollfd>& items) {
  bool is_due = false;
  polled_.clear();
  for (auto& [id, link] : links_) {
    for (const auto lane : kLanes) {
      auto& dealer = link.dealers[index(lane)];
      if (!dealer || !dealer->socket) continue;
      polled_.emplace_back(LaneOf{id, lane}, items.size());
      items.push_back({dealer->socket.get(zmq::sockopt::fd), POLLIN, 0});
      if (!dealer->must_ask && !dealer->full) continue;
      const int events = dealer->socket.get(zmq::sockopt::events);
      const bool is_full = (events & ZMQ_POLLOUT) == 0;
      dealer->must_ask = (events & ZMQ_POLLIN) != 0;
      is_due |= dealer->must_ask || is_full != dealer->full;
      if (is_full && !std::exchange(dealer->full, true)) full_.push_back({id, lane});
    }
  }
  return is_due;
}

void Dealers::find_unread(const std::vector<pollfd>& items) {
  for (auto& unread : unread_) unread.clear();
  for (const auto& [lane, place] : polled_) {
    auto* dealer = dealer_of(lane);
    if (dealer == nullptr) continue;
    dealer->must_ask |= items[place].revents != 0;
    if (dealer->must_ask) unread_[index(lane.lane)].push_back(lane.link);
  }
}

std::optional<Dealers::Received> Dealers::receive(Lane lane) {
  for (auto& unread = unread_[index(lane)]; !unread.empty();) {
    Received received{unread.front()};
    unread.pop_front();
    auto* dealer = dealer_of({received.link, lane});
    if (dealer == nullptr || !dealer->socket || !take_part(dealer->socket, received.frame))
      continue;
    unread.push_back(received.link);
    if (!received.frame.more()) {
      received.first = !std::exchange(dealer->has_received, true);
      return received;
    }
    ++stats_.malformed;
    while (received.frame.more() && take_part(dealer->socket, received.frame)) continue;
  }
  return std::nullopt;
}

// Asking a socket for room may use up the signal of a new frame, so reading is prepared last.
Nanos Dealers::prepare_wait(std::vector<pollfd>& items) {
  const auto for_room = prepare_sending(items);
  return options_.leaf && prepare_reading(items) ? Nanos{0} : for_room;
}

Nanos Dealers::prepare_sending(std::vector<pollfd>& items) {
  if (full_.empty() && looks_.empty() && backlogs_.empty()) return Nanos::max();
  const auto now = steady_now();
  MonoTime until = now + kRedialAfterError;
  const auto wait_for = [&](const CertificateClient& exchange) {
    items.push_back({exchange.fd(), POLLIN, 0});
    until = std::min(until, exchange.deadline());
  };
  for (const auto& look : looks_) wait_for(look);
  for (const auto id : backlogs_) {
    const auto* dealer = dealer_of({id, Lane::kData});
    if (dealer == nullptr || !dealer->sender) return Nanos{0};  // tell_room() removes the entry.
    items.push_back(dealer->sender->awaited());
    until = std::min(until, dealer->sender->deadline());
  }
  for (const auto& lane : full_) {
    auto* dealer = dealer_of(lane);
    if (dealer == nullptr || dealer->has_room()) {
      until = now;  // If the DEALER was closed meanwhile, the next one has room.
    } else if (dealer->socket) {
      items.push_back({dealer->socket.get(zmq::sockopt::fd), POLLIN, 0});
    } else if (dealer->exchange) {
      wait_for(*dealer->exchange);
    } else if (!dealer->sender) {
      until = std::min(until, dealer->backoff.retry_at());
    }
  }
  return until - now;
}

// Looks up each DEALER again, because earlier callbacks may have closed some. A lane with room
// leaves the list before its owner is notified, because the owner may fill the lane again at once.
void Dealers::tell_room(TransportEvents& events) {
  if (!looks_.empty()) go_on_looking();
  go_on_sending();
  if (full_.empty()) return;
  for (const auto& lane : full_) {
    auto* dealer = dealer_of(lane);
    if (dealer == nullptr || dealer->sender) continue;
    if (!dealer->socket) {
      continue_exchange(lane, *dealer);
    } else if (dealer->watch.has_given_up(dealer->socket, now_ - dealer->opened, options_.leaf)) {
      Link& link = links_.at(lane.link);
      give_up(link, lane.lane);
      if (auto* next = options_.leaf ? open_dealer(link, lane.lane) : nullptr) next->full = true;
    }
  }
  std::vector<LaneOf> roomy;
  std::erase_if(full_, [&](const LaneOf& lane) {
    auto* dealer = dealer_of(lane);
    if (dealer != nullptr && !dealer->has_room()) return false;
    if (dealer != nullptr) dealer->full = false;
    roomy.push_back(lane);
    return true;
  });
  for (const auto& lane : roomy) {
    if (links_.contains(lane.link)) events.on_room(lane.link, lane.lane);
  }
}

// The DEALERs linger in the background, while this thread serves all Unix sockets together.
void Dealers::close(Millis flush) {
  const auto until = steady_now() + flush;
  full_.clear();
  looks_.clear();
  for (auto& [id, link] : links_) {
    for (const auto lane : kLanes) {
      auto& dealer = link.dealers[index(lane)];
      if (dealer && !dealer->sender) drop_dealer(dealer, lane, flush);
    }
  }
  for (;;) {
    now_ = steady_now();
    go_on_sending();
    if (backlogs_.empty() || now_ >= until) break;
    std::vector<pollfd> items;
    const auto at_most = std::min<Nanos>(prepare_sending(items), until - now_);
    ::poll(items.data(), items.size(), wait_ms(at_most));
  }
  const Millis left{wait_ms(until - now_)};
  for (auto& [id, link] : links_) drop_dealer(link.dealers[index(Lane::kData)], Lane::kData, left);
  links_.clear();
  backlogs_.clear();
}

}  // namespace headrace::transport
