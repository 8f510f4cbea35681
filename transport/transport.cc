#include "transport/transport.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <functional>
#include <utility>
#include <vector>

#include "headrace/limits/sockets.h"
#include "headrace/limits/windows.h"
#include "transport/listening/connection_property.h"
#include "transport/dialling/dealers.h"
#include "transport/system/file_limit.h"
#include "transport/listening/acceptor.h"
#include "transport/listening/leaf_routes.h"
#include "transport/sockets.h"
#include "transport/system/socket_scan.h"
#include "transport/system/waker.h"
#include "transport/turn_share.h"

namespace headrace::transport {

namespace {

constexpr int kIoThreads = 2;
// For libzmq's threads, the ROUTERs and what watches them, with some to spare.
constexpr std::size_t kDescriptorsToStart = 30;
constexpr std::size_t kFirstWatched = 4;  // behind the waker, the ROUTERs and the news

// Whatever a lane holds at once is allocated and freed over and over. glibc gives such blocks back to
// the system each time, which must clear their pages for the next: more work than all the rest. It
// keeps them once it has seen a block as large as that come and go. Other allocators don't care, nor
// does one that was told by the environment what to keep.
void keep_memory_of_frames() {
  void* volatile block = std::malloc(limits::kLaneWindowBytes);
  std::free(block);
}

Sent sent(Put put) {
  switch (put) {
    case Put::kDone: return Sent::kQueued;
    case Put::kFull: return Sent::kFull;
    case Put::kNoRoute: break;
  }
  return Sent::kClosed;
}

}  // namespace

class Transport::Impl {
 public:
  explicit Impl(const TransportOptions& options)
      : options_(options),
        traffic_(options.traffic ? options.traffic : std::make_shared<Traffic>()),
        context_(make_context(
            kIoThreads, static_cast<int>(2 * (options.max_control + options.max_data) + 64))) {}
  ~Impl() { close(Millis{0}); }

  bool is_ours() const { return pid_ == getpid(); }

  Result<void> bind();
  Sent send(LinkId id, Lane lane, Bytes& frame);
  Sent reply(const RoutingId& client, Bytes& frame);
  std::vector<RoutingId> revoke(const trust::RevokedKeys& keys);
  void close_idle(Nanos idle);
  Turn poll(Nanos at_most, TransportEvents& events);
  void watch(std::span<const int> fds) { watched_.assign(fds.begin(), fds.end()); }
  void close(Millis flush);
  std::vector<SocketState> own_sockets();

  std::optional<Acceptor>& acceptor() { return acceptor_; }
  LeafRoutes& leaves() { return leaves_; }
  Dealers& dealers() { return dealers_; }

  TransportStats stats_;
  Waker waker_;
  const Endpoint nowhere_{};

 private:
  void count_sent(std::size_t bytes);
  void count_received(std::size_t bytes);
  void gather_items();
  bool has_untold();
  void tell_news(TransportEvents& events);
  bool drain(Lane lane, TransportEvents& events);
  bool drain_receivers(TransportEvents& events);
  bool drain_dealers(Lane lane, TransportEvents& events);

  const TransportOptions options_;
  const std::shared_ptr<Traffic> traffic_;
  const pid_t pid_ = getpid();
  zmq::context_t context_;
  KeyTable keys_;
  News news_;
  Dealers dealers_{context_, options_, keys_, news_, stats_};
  std::optional<Acceptor> acceptor_;  // None at a leaf.
  LeafRoutes leaves_;
  std::vector<std::unique_ptr<UnixReceiver>> receivers_;
  bool open_ = false;
  bool waits_ = false;  // poll() has gathered its descriptors, and has not returned from the wait.
  MonoTime woke_at_{};
  std::vector<int> watched_;
  std::vector<pollfd> items_;
  std::array<int, 3> announcing_{-1, -1, -1};  // descriptors of the ROUTERs and the news
  // ROUTERs that may hold frames of which their descriptor says nothing: it tells of what is new
  // since the socket was last found empty, and whoever sends may have taken note of it.
  std::array<bool, 2> untold_{};
};

Result<void> Transport::Impl::bind() {
  keys_.revoke(options_.security.revoked);
  if (options_.leaf) {
    announcing_[2] = news_.fd();
    open_ = true;
    return {};
  }
  auto& acceptor = acceptor_.emplace(context_, options_.security, keys_, news_);
  if (auto opened = acceptor.open(options_.listen, uses_unix_sockets(options_)); !opened) return opened;
  announcing_ = {acceptor.router(Lane::kControl).get(zmq::sockopt::fd),
                 acceptor.router(Lane::kData).get(zmq::sockopt::fd), news_.fd()};
  untold_ = {true, true};
  open_ = true;
  return {};
}

Sent Transport::Impl::send(LinkId id, Lane lane, Bytes& frame) {
  const auto size = frame.size();
  if (LeafRoutes::has(id)) {
    const auto put = open_ ? leaves_.put(*acceptor_, id, lane, frame) : Put::kNoRoute;
    untold_[static_cast<std::size_t>(lane)] = open_;
    if (put == Put::kDone) count_sent(size);
    return sent(put);
  }
  const auto backlogs = dealers_.backlogs();
  const auto outcome = dealers_.send(id, lane, frame);
  if (waits_ && dealers_.backlogs() > backlogs) waker_.wake();
  if (outcome == Sent::kQueued) count_sent(size);
  return outcome;
}

Sent Transport::Impl::reply(const RoutingId& client, Bytes& frame) {
  // A peer is never answered here, whatever its routing id asks for.
  if (!client.is_client() || !open_ || !acceptor_) return Sent::kClosed;
  const auto size = frame.size();
  const auto outcome = put_frame_to(acceptor_->router(Lane::kControl), client, frame);
  untold_[0] = true;
  if (outcome == Put::kDone) count_sent(size);
  return sent(outcome);
}

std::vector<RoutingId> Transport::Impl::revoke(const trust::RevokedKeys& keys) {
  keys_.revoke(keys);
  dealers_.close_revoked();
  std::vector<trust::Key> revoked;
  for (const auto& [key, revocation] : keys) revoked.push_back(key);
  return acceptor_ ? acceptor_->cut_off(revoked) : std::vector<RoutingId>();
}

void Transport::Impl::close_idle(Nanos idle) {
  dealers_.close_idle(idle);
  if (open_ && acceptor_) acceptor_->close_stalled();
}

void Transport::Impl::count_sent(std::size_t bytes) {
  traffic_->sent_frames.fetch_add(1, std::memory_order_relaxed);
  traffic_->sent_bytes.fetch_add(bytes, std::memory_order_relaxed);
}

void Transport::Impl::count_received(std::size_t bytes) {
  traffic_->received_frames.fetch_add(1, std::memory_order_relaxed);
  traffic_->received_bytes.fetch_add(bytes, std::memory_order_relaxed);
}

void Transport::Impl::gather_items() {
  items_.clear();
  const auto add = [this](int fd) { items_.push_back({fd, POLLIN, 0}); };
  add(waker_.fd());
  for (const int fd : announcing_) add(fd);
  for (const int fd : watched_) add(fd);
  for (const auto& receiver : receivers_) add(receiver->fd());
}

bool Transport::Impl::has_untold() {
  for (std::size_t i = 0; i < untold_.size(); ++i) {
    if (!untold_[i]) continue;
    auto& router = acceptor_->router(static_cast<Lane>(i));
    untold_[i] = (router.get(zmq::sockopt::events) & ZMQ_POLLIN) != 0;
  }
  return untold_[0] || untold_[1] || std::ranges::any_of(receivers_, &UnixReceiver::has_more);
}

// Not by zmq_poll, which asks each socket twice: eight system calls a turn instead of one.
Turn Transport::Impl::poll(Nanos at_most, TransportEvents& events) {
  if (!open_) return {};
  gather_items();
  const auto fixed = kFirstWatched + watched_.size();
  at_most = std::min({at_most, dealers_.prepare_wait(items_), leaves_.longest_wait()});
  if (has_untold()) at_most = Nanos{0};
  waits_ = true;
  events.on_wait();
  const int ready = ::poll(items_.data(), items_.size(), wait_ms(at_most));
  events.on_waited();
  waits_ = false;
  woke_at_ = steady_now();
  dealers_.set_time(woke_at_);
  const auto is_ready = [&](std::size_t at) { return ready > 0 && items_[at].revents != 0; };
  Turn turn;
  turn.woken = is_ready(0) && waker_.clear();
  const bool data_ready = is_ready(2);
  for (std::size_t i = 0; i < receivers_.size(); ++i) {
    if (is_ready(fixed + i)) receivers_[i]->on_readable();
  }
  if (is_ready(3)) tell_news(events);
  for (auto at = kFirstWatched; at < fixed; ++at) {
    if (is_ready(at)) events.on_readable(items_[at].fd);
  }
  if (is_ready(1) || untold_[0]) turn.more = drain(Lane::kControl, events);
  if (data_ready || untold_[1]) turn.more |= drain(Lane::kData, events);
  turn.more |= drain_receivers(events);
  if (options_.leaf) {
    dealers_.find_unread(items_);
    for (const auto lane : {Lane::kControl, Lane::kData}) turn.more |= drain_dealers(lane, events);
  }
  dealers_.tell_room(events);
  leaves_.tell_room(woke_at_, data_ready, events);
  return turn;
}

void Transport::Impl::tell_news(TransportEvents& events) {
  auto items = news_.take();
  for (auto& receiver : items.connected) receivers_.push_back(std::move(receiver));
  for (const auto& peer : items.ended) events.on_ended(peer);
  for (auto& note : items.notes) events.on_note(std::move(note));
  for (const auto& revocation : items.revocations) events.on_revocation(revocation);
}

// True if the lane's share of the turn is used up.
bool Transport::Impl::drain(Lane lane, TransportEvents& events) {
  bool& untold = untold_[static_cast<std::size_t>(lane)];
  const bool was_empty = !std::exchange(untold, true);
  auto& router = acceptor_->router(lane);
  TurnShare share;
  zmq::message_t id;
  zmq::message_t rest;
  for (std::size_t frames = 0; !share.is_used_up(); ++frames) {
    if (!take_part(router, id)) return untold = false;
    zmq::message_t body;
    const bool has_body = id.more() && take_part(router, body);
    const bool one_part = has_body && !body.more();
    std::size_t bytes = body.size();
    for (bool more = has_body && body.more(); more; more = rest.more()) {
      if (!take_part(router, rest)) break;
      bytes += rest.size();
    }
    share.count(bytes);
    const auto from = RoutingId::parse({id.data<char>(), id.size()});
    if (!one_part || !from) {
      ++stats_.malformed;
      continue;
    }
    // Only the body has the connection's properties after a poll.
    const auto checked = acceptor_->check(lane, *from, body, woke_at_);
    if (!checked) continue;
    if (checked->first && lane == Lane::kControl && from->node()) {
      const auto source = property_of(body, "Peer-Address");
      dealers_.met(source);
      events.on_connected(*from->node(), source);
    }
    count_received(body.size());
    events.on_frame(lane, *from, Frame(std::move(body)), checked->origin);
    if (frames == 0 && was_empty && lane == Lane::kData && events.in_a_hurry()) return false;
  }
  return true;
}

// As drain(), for the Unix sockets. Each round takes one frame from each socket.
bool Transport::Impl::drain_receivers(TransportEvents& events) {
  TurnShare share;
  while (std::ranges::any_of(receivers_, &UnixReceiver::has_more)) {
    if (share.is_used_up()) return true;
    auto next = receivers_.begin();
    for (; next != receivers_.end() && !share.is_used_up(); ++next) {
      auto frame = (*next)->take();
      if (!frame) continue;
      share.count(frame->size());
      count_received(frame->size());
      events.on_frame(Lane::kData, RoutingId::nameless(), std::move(*frame), Origin{});
    }
    std::ranges::rotate(receivers_, next);  // The sockets that were left out go first next time.
    std::erase_if(receivers_, std::mem_fn(&UnixReceiver::has_ended));
  }
  return false;
}

// As drain(), for the DEALERs of a leaf.
bool Transport::Impl::drain_dealers(Lane lane, TransportEvents& events) {
  for (TurnShare share; !share.is_used_up();) {
    auto received = dealers_.receive(lane);
    if (!received) return false;
    share.count(received->frame.size());
    count_received(received->frame.size());
    if (received->first) events.on_answered(received->link);
    events.on_frame(lane, RoutingId::nameless(), Frame(std::move(received->frame)), Origin{});
  }
  return true;
}

void Transport::Impl::close(Millis flush) {
  open_ = false;
  receivers_.clear();  // Two nodes that close together must not wait for each other to read.
  dealers_.close(flush);
  if (acceptor_) acceptor_->close(flush);
  static_cast<void>(news_.take());  // Closes the connections that poll() has not taken over.
  context_.close();  // waits for the flush, and until the ports are free
  if (acceptor_) acceptor_->forget_ports();
}

Result<Transport> Transport::open(const TransportOptions& options) {
  if (auto enough = check_descriptors(kDescriptorsToStart); !enough) return fail(enough.error());
  keep_memory_of_frames();
  auto impl = std::make_unique<Impl>(options);
  if (auto bound = impl->bind(); !bound) return fail(bound.error());
  return Transport(std::move(impl));
}

Transport::Transport(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Transport::Transport(Transport&&) noexcept = default;

Transport::~Transport() {
  // In a forked child the threads that would do the closing don't exist: the sockets are the
  // parent's.
  if (impl_ && !impl_->is_ours()) static_cast<void>(impl_.release());
}

const Endpoint& Transport::control_endpoint() const {
  return impl_->acceptor() ? impl_->acceptor()->endpoint() : impl_->nowhere_;
}
const Endpoint& Transport::data_endpoint() const {
  return impl_->acceptor() ? impl_->acceptor()->data_endpoint() : impl_->nowhere_;
}
LinkId Transport::open_leaf_link(const RoutingId& leaf) { return impl_->leaves().open(leaf); }
Result<LinkId> Transport::open_link(const Endpoint& control, const std::optional<Endpoint>& data) {
  return impl_->dealers().open_link(control, data);
}
Result<void> Transport::set_endpoint(LinkId link, Lane lane, const Endpoint& to) {
  return impl_->dealers().set_endpoint(link, lane, to);
}
Endpoint Transport::dialled(const Endpoint& told) const { return impl_->dealers().dialled(told); }
void Transport::close_link(LinkId link) {
  LeafRoutes::has(link) ? impl_->leaves().close(link) : impl_->dealers().close_link(link);
}
bool Transport::is_connecting(LinkId link) { return impl_->dealers().is_connecting(link); }
std::vector<LinkId> Transport::distant_handshakes(wire::Lane lane) { return impl_->dealers().distant_handshakes(lane); }
void Transport::close_idle(Nanos idle) { impl_->close_idle(idle); }
void Transport::lost_addresses(const std::vector<std::string>& hosts) {
  impl_->dealers().lost_addresses(hosts);
}
Sent Transport::send(LinkId link, Lane lane, Bytes& frame) {
  return impl_->send(link, lane, frame);
}
Sent Transport::reply(const RoutingId& client, Bytes& frame) { return impl_->reply(client, frame); }
void Transport::look_for_certificate_server(LinkId link) { impl_->dealers().look_for_certificate_server(link); }
void Transport::look_at_other_cluster(const Endpoint& node) { impl_->dealers().look_at_other_cluster(node); }
std::vector<RoutingId> Transport::revoke(const trust::RevokedKeys& keys) {
  return impl_->revoke(keys);
}
Turn Transport::poll(Nanos at_most, TransportEvents& events) {
  return impl_->poll(at_most, events);
}
std::vector<Bytes> Transport::take_spare() { return impl_->dealers().take_spare(); }
void Transport::watch(std::span<const int> fds) { impl_->watch(fds); }
void Transport::wake() { impl_->waker_.wake(); }
TransportStats Transport::stats() const { return impl_->stats_; }
void Transport::close(Millis flush) { impl_->close(flush); }

std::vector<SocketState> Transport::Impl::own_sockets() {
  const auto dialled = dealers().connected_endpoints();
  return scan_sockets([&](int fd, const Endpoint& peer) {
    return std::ranges::count(dialled, peer) > 0 || (acceptor() && acceptor()->has_accepted(fd));
  });
}

Nanos Transport::time_to_connect() {
  Nanos round_trip = impl_->dealers().longest_exchange_round_trip();
  for (const SocketState& socket : impl_->own_sockets()) round_trip = std::max(round_trip, socket.round_trip);
  return kRoundTripsToConnect * round_trip;
}

std::vector<LinkId> Transport::sending_links() {
  auto links = distant_handshakes(wire::Lane::kData);
  auto& acceptor = impl_->acceptor();
  for (const SocketState& socket : impl_->own_sockets()) {
    if (!socket.advances) continue;
    for (const LinkId link : impl_->dealers().links_with_data_to(socket.peer)) links.push_back(link);
    const auto leaf = acceptor ? acceptor->data_peer(socket.fd) : std::nullopt;
    for (const auto& [link, route] : impl_->leaves().routes()) {
      if (route == leaf) links.push_back(link);
    }
  }
  return links;
}

std::vector<LinkId> Transport::links_with_unsent_data() {
  auto links = impl_->dealers().links_with_unconnected_data();
  for (const SocketState& socket : impl_->own_sockets()) {
    if (socket.is_empty) continue;
    for (const LinkId link : impl_->dealers().links_with_data_to(socket.peer)) links.push_back(link);
  }
  return links;
}

void Transport::metrics(MetricList& out) const {
  const TransportStats now = stats();
  out.gauge("headrace_sockets_outgoing", now.dealers, "Open sockets to other nodes.");
  out.gauge("headrace_sockets_unix", now.unix_sockets,
            "Open sockets to other nodes that are Unix sockets.");
  out.counter("headrace_sockets_evicted_total", now.evicted,
              "Sockets that were closed to make room for others.");
  out.counter("headrace_socket_shortages_total", now.starved,
              "Times that too few file descriptors were free to open a socket.");
  out.counter("headrace_socket_messages_malformed_total", now.malformed,
              "Incoming ZeroMQ messages that did not come from a node or a client.");
  if (impl_->acceptor()) impl_->acceptor()->metrics(out);
}

}  // namespace headrace::transport
