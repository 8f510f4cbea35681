#include "transport/transport.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <random>
#include <unordered_map>
#include <utility>
#include <vector>

#include "headrace/limits/sockets.h"
#include "headrace/limits/windows.h"
#include "transport/endings.h"
#include "transport/file_limit.h"
#include "transport/forks.h"
#include "transport/lost_addresses.h"
#include "transport/redial_watch.h"
#include "transport/sockets.h"
#include "transport/waker.h"
#include "transport/zones.h"

namespace headrace::transport {

namespace {

constexpr int kIoThreads = 2;
// For libzmq's threads, the ROUTERs and what watches them, with some to spare.
constexpr std::size_t kDescriptorsToStart = 24;
constexpr int kMadeFree = 8;  // DEALERs closed at a time for want of descriptors
// A DEALER that is closed to make room may still hold mail for a peer that is alive.
constexpr Millis kEvictLinger{250};
constexpr Nanos kLongestWait = std::chrono::hours(1);

// Ages only; sampled once a turn.
MonoTime now() { return MonoTime{std::chrono::steady_clock::now().time_since_epoch()}; }

constexpr Lane kLanes[] = {Lane::kControl, Lane::kData};
constexpr std::size_t kFirstWatched = 4;  // behind the waker, the ROUTERs and the endings

std::size_t index(Lane lane) { return static_cast<std::size_t>(lane); }

struct Dealer {
  zmq::socket_t socket{};
  Endpoint at{};
  MonoTime used{};
  bool full = false;
  MonoTime opened{};
  RedialWatch watch;
};

struct Link {
  std::array<std::optional<Endpoint>, 2> endpoints{};
  std::array<std::optional<Dealer>, 2> dealers{};
};

// Waits in whole milliseconds, never too short: a timer that fires early is asked for twice.
int wait_ms(Nanos at_most) {
  const auto bounded = std::clamp(at_most, Nanos{0}, kLongestWait);
  return static_cast<int>(std::chrono::ceil<Millis>(bounded).count());
}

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
        context_(kIoThreads, static_cast<int>(2 * (options.max_control + options.max_data) + 64)) {}
  ~Impl() { close(Millis{0}); }

  bool is_ours() const { return pid_ == getpid(); }

  Result<void> bind();
  Result<LinkId> open_link(const Endpoint& control, const std::optional<Endpoint>& data);
  Result<void> set_data_endpoint(LinkId id, const Endpoint& data);
  void close_link(LinkId id);
  void close_idle(Nanos idle);
  void lost_addresses(const std::vector<std::string>& hosts) const;
  Sent send(LinkId id, Lane lane, Bytes& frame);
  Sent reply(const RoutingId& client, Bytes& frame);
  Turn poll(Nanos at_most, TransportEvents& events);
  void watch(std::span<const int> fds) { watched_.assign(fds.begin(), fds.end()); }
  void close(Millis flush);

  Endpoint control_at_;
  Endpoint data_at_;
  TransportStats stats_;
  Zones zones_;
  SpareDescriptors spare_descriptors_;
  Waker waker_;
  const std::shared_ptr<SpareFrames> spare_ = std::make_shared<SpareFrames>();

 private:
  struct LaneOf {
    LinkId link;
    Lane lane;
  };

  Dealer* dealer_of(const LaneOf& lane);
  Result<void> open_dealer(Link& link, Lane lane);
  void drop_dealer(std::optional<Dealer>& dealer, Lane lane, Millis linger);
  void close_spare();
  bool evict_oldest(Lane lane);
  void make_room(Lane lane);
  void keep_reserve(Lane lane);
  void count_sent(std::size_t bytes);
  void gather_items();
  bool has_room();
  bool has_untold();
  void meet(zmq::message_t& first);
  void drop_given_up();
  void tell_room(TransportEvents& events);
  bool drain(Lane lane, TransportEvents& events);

  const TransportOptions options_;
  const std::shared_ptr<Traffic> traffic_;
  const pid_t pid_ = getpid();
  zmq::context_t context_;
  std::array<zmq::socket_t, 2> routers_;
  std::vector<NotForChildren> not_for_children_;  // their ports
  Endings endings_;                       // of control
  std::array<std::size_t, 2> dealers_{};  // open
  std::unordered_map<LinkId, Link> links_;
  std::uint64_t links_made_ = 0;
  // Numbers the DEALERs. Not from 0: a node restarted, or its twin, must not meet the names of the
  // other.
  std::uint32_t dealers_made_ = std::random_device{}();
  std::vector<LaneOf> full_;  // lanes whose owner waits for on_room()
  std::vector<int> watched_;
  std::vector<pollfd> items_;
  std::array<int, 3> announcing_{-1, -1, -1};  // descriptors of the ROUTERs and the endings
  // ROUTERs that may hold frames of which their descriptor says nothing: it tells of what is new
  // since the socket was last found empty, and whoever sends may have taken note of it.
  std::array<bool, 2> untold_{};
  MonoTime now_ = now();
};

Result<void> Transport::Impl::bind() {
  if (auto enough = check_descriptors(kDescriptorsToStart); !enough) return enough;
  control_at_ = options_.listen;
  auto control = bind_router(context_, Lane::kControl, control_at_);
  if (!control) return fail(control.error());
  routers_[0] = std::move(*control);
  if (auto watching = endings_.open(context_, routers_[0]); !watching) return watching;
  data_at_ = control_at_;
  ++data_at_.port;  // 65535 + 1 is 0, a free one
  auto data = bind_router(context_, Lane::kData, data_at_);
  if (!data) {
    data_at_.port = 0;
    data = bind_router(context_, Lane::kData, data_at_);
  }
  if (!data) return fail(data.error());
  routers_[1] = std::move(*data);
  for (const auto& at : {control_at_, data_at_}) {
    not_for_children_.push_back(NotForChildren::port(at.port));
  }
  announcing_ = {routers_[0].get(zmq::sockopt::fd), routers_[1].get(zmq::sockopt::fd),
                 endings_.fd()};
  untold_ = {true, true};
  endings_.take();  // none; from now on the descriptor tells of them
  return {};
}

Result<LinkId> Transport::Impl::open_link(const Endpoint& control,
                                          const std::optional<Endpoint>& data) {
  if (auto good = check_dialable(control); !good) return fail(good.error());
  if (data) {
    if (auto good = check_dialable(*data); !good) return fail(good.error());
  }
  const LinkId id{++links_made_};
  links_[id].endpoints = {control, data};
  return id;
}

Result<void> Transport::Impl::set_data_endpoint(LinkId id, const Endpoint& data) {
  const auto found = links_.find(id);
  if (found == links_.end()) return fail(Code::kNotFound, "no such link");
  if (auto good = check_dialable(data); !good) return good;
  auto& endpoint = found->second.endpoints[index(Lane::kData)];
  if (endpoint == data) return {};
  endpoint = data;
  drop_dealer(found->second.dealers[index(Lane::kData)], Lane::kData, Millis{0});
  return {};
}

void Transport::Impl::close_link(LinkId id) {
  const auto found = links_.find(id);
  if (found == links_.end()) return;
  for (const auto lane : kLanes) drop_dealer(found->second.dealers[index(lane)], lane, Millis{0});
  links_.erase(found);
  std::erase_if(full_, [id](const LaneOf& lane) { return lane.link == id; });
}

void Transport::Impl::close_idle(Nanos idle) {
  for (auto& [id, link] : links_) {
    for (const auto lane : kLanes) {
      auto& dealer = link.dealers[index(lane)];
      if (dealer && !dealer->full && now_ - dealer->used >= idle) {
        drop_dealer(dealer, lane, kEvictLinger);
      }
    }
  }
  close_spare();
  // Clients and connections of data are not met one by one.
  for (int i = 0; i < kMadeFree; ++i) keep_reserve(Lane::kControl);
}

void Transport::Impl::lost_addresses(const std::vector<std::string>& hosts) const {
  std::vector<Endpoint> dialled;
  for (const auto& [id, link] : links_) {
    for (const auto& dealer : link.dealers) {
      if (dealer) dialled.push_back(dealer->at);
    }
  }
  end_connections(hosts, dialled);
}

// The oldest first.
void Transport::Impl::close_spare() {
  if (dealers_[index(Lane::kControl)] <= options_.kept_control) return;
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
    if (dealers_[index(Lane::kControl)] <= options_.kept_control) return;
    drop_dealer(*dealer, Lane::kControl, kEvictLinger);
  }
}

void Transport::Impl::drop_dealer(std::optional<Dealer>& dealer, Lane lane, Millis linger) {
  if (!dealer) return;
  close_socket(dealer->socket, linger);
  dealer.reset();
  --dealers_[index(lane)];
  --stats_.dealers;
}

// False if none is open.
bool Transport::Impl::evict_oldest(Lane lane) {
  std::optional<Dealer>* oldest = nullptr;
  for (auto& [id, link] : links_) {
    auto& dealer = link.dealers[index(lane)];
    if (dealer && (!oldest || dealer->used < (*oldest)->used)) oldest = &dealer;
  }
  if (!oldest) return false;
  drop_dealer(*oldest, lane, kEvictLinger);
  ++stats_.evicted;
  return true;
}

void Transport::Impl::make_room(Lane lane) {
  const auto most = lane == Lane::kControl ? options_.max_control : options_.max_data;
  while (dealers_[index(lane)] >= std::max<std::size_t>(most, 1)) evict_oldest(lane);
  keep_reserve(lane);
}

// Whoever dials in takes descriptors, too: of those that are left some are kept for them.
void Transport::Impl::keep_reserve(Lane lane) {
  if (!spare_descriptors_.fewer_than(limits::kDescriptorReserve)) return;
  ++stats_.starved;
  if (!evict_oldest(lane)) evict_oldest(lane == Lane::kControl ? Lane::kData : Lane::kControl);
}

Result<void> Transport::Impl::open_dealer(Link& link, Lane lane) {
  make_room(lane);
  auto socket = make_dealer(context_, lane, RoutingId::peer(options_.node, dealers_made_++),
                            Threads::kOneForEachLane);
  if (!socket) return fail(socket.error());
  auto at = zones_.here(*link.endpoints[index(lane)]);
  if (auto dialled = dial(*socket, at); !dialled) return dialled;
  link.dealers[index(lane)].emplace(
      Dealer{std::move(*socket), std::move(at), now_, false, now_, RedialWatch(lane)});
  ++dealers_[index(lane)];
  ++stats_.dealers;
  return {};
}

Dealer* Transport::Impl::dealer_of(const LaneOf& lane) {
  const auto found = links_.find(lane.link);
  if (found == links_.end()) return nullptr;
  auto& dealer = found->second.dealers[index(lane.lane)];
  return dealer ? &*dealer : nullptr;
}

Sent Transport::Impl::send(LinkId id, Lane lane, Bytes& frame) {
  const auto found = links_.find(id);
  if (found == links_.end() || !found->second.endpoints[index(lane)]) return Sent::kClosed;
  auto& dealer = found->second.dealers[index(lane)];
  if (dealer && !dealer->full && dealer->watch.never_connected(now_ - dealer->opened)) {
    drop_dealer(dealer, lane, Millis{0});
  }
  if (!dealer && !open_dealer(found->second, lane)) return Sent::kClosed;
  if (dealer->full) return Sent::kFull;
  const auto size = frame.size();
  const auto outcome = dealer->watch.put(dealer->socket, frame, spare_);
  if (outcome == Put::kDone) {
    dealer->used = now_;
    count_sent(size);
  }
  if (outcome == Put::kFull) {
    dealer->full = true;
    full_.push_back({id, lane});
  }
  return sent(outcome);
}

Sent Transport::Impl::reply(const RoutingId& client, Bytes& frame) {
  // A peer is never answered here, whatever its routing id asks for.
  if (!client.is_client() || !routers_[0]) return Sent::kClosed;
  const auto size = frame.size();
  const auto outcome = put_frame_to(routers_[0], client, frame);
  untold_[0] = true;
  if (outcome == Put::kDone) count_sent(size);
  return sent(outcome);
}

void Transport::Impl::count_sent(std::size_t bytes) {
  traffic_->sent_frames.fetch_add(1, std::memory_order_relaxed);
  traffic_->sent_bytes.fetch_add(bytes, std::memory_order_relaxed);
}

void Transport::Impl::gather_items() {
  items_.clear();
  const auto add = [this](int fd) { items_.push_back({fd, POLLIN, 0}); };
  add(waker_.fd());
  for (const int fd : announcing_) add(fd);
  for (const int fd : watched_) add(fd);
}

// Adds the descriptors of full lanes. True if one has room already.
bool Transport::Impl::has_room() {
  bool room = false;
  for (const auto& lane : full_) {
    auto* dealer = dealer_of(lane);
    // Closed meanwhile: the next one has room.
    room |= !dealer || (dealer->socket.get(zmq::sockopt::events) & ZMQ_POLLOUT) != 0;
    if (dealer) items_.push_back({dealer->socket.get(zmq::sockopt::fd), POLLIN, 0});
  }
  return room;
}

bool Transport::Impl::has_untold() {
  for (std::size_t i = 0; i < untold_.size(); ++i) {
    if (untold_[i]) untold_[i] = (routers_[i].get(zmq::sockopt::events) & ZMQ_POLLIN) != 0;
  }
  return untold_[0] || untold_[1];
}

// Not by zmq_poll, which asks each socket twice: eight system calls a turn instead of one.
Turn Transport::Impl::poll(Nanos at_most, TransportEvents& events) {
  if (!routers_[0]) return {};
  gather_items();
  const auto fixed = items_.size();
  const bool room = has_room();
  if (has_untold() || room) at_most = Nanos{0};
  if (!full_.empty()) at_most = std::min<Nanos>(at_most, kRedialAfterError);
  events.on_wait();
  const int ready = ::poll(items_.data(), items_.size(), wait_ms(at_most));
  events.on_waited();
  now_ = now();
  const auto is_ready = [&](std::size_t at) { return ready > 0 && items_[at].revents != 0; };
  Turn turn;
  turn.woken = is_ready(0) && waker_.clear();
  const bool data_ready = is_ready(2);
  // Before the frames: one of them may come over a descriptor that was another's.
  if (is_ready(3)) {
    for (const auto& node : endings_.take()) events.on_ended(node);
  }
  for (auto at = kFirstWatched; at < fixed; ++at) {
    if (is_ready(at)) events.on_readable(items_[at].fd);
  }
  if (is_ready(1) || untold_[0]) turn.more = drain(Lane::kControl, events);
  if (data_ready || untold_[1]) turn.more |= drain(Lane::kData, events);
  if (!full_.empty()) tell_room(events);
  return turn;
}

// The first frame of a connection tells over which interface its sender is reached. Who was dialled
// over another is dialled anew.
void Transport::Impl::meet(zmq::message_t& first) {
  keep_reserve(Lane::kControl);
  const char* source = zmq_msg_gets(first.handle(), "Peer-Address");
  if (source == nullptr || !zones_.saw(source)) return;
  for (auto& [id, link] : links_) {
    for (const auto lane : kLanes) {
      auto& dealer = link.dealers[index(lane)];
      if (!dealer || !dealer->at.is_link_local()) continue;
      if (zones_.here(*link.endpoints[index(lane)]) != dealer->at) {
        drop_dealer(dealer, lane, Millis{0});
      }
    }
  }
}

// A DEALER that libzmq no longer redials looks full. The next send opens a new one.
void Transport::Impl::drop_given_up() {
  for (const auto& lane : full_) {
    auto* dealer = dealer_of(lane);
    if (!dealer || !dealer->watch.has_given_up(dealer->socket, now_ - dealer->opened)) continue;
    drop_dealer(links_.at(lane.link).dealers[index(lane.lane)], lane.lane, Millis{0});
  }
}

// Asks each socket anew, since the callbacks before may have closed some. Room found is taken off
// the list before its owner is told: the owner may fill it again at once.
void Transport::Impl::tell_room(TransportEvents& events) {
  drop_given_up();
  std::vector<LaneOf> roomy;
  std::erase_if(full_, [&](const LaneOf& lane) {
    auto* dealer = dealer_of(lane);
    if (dealer && (dealer->socket.get(zmq::sockopt::events) & ZMQ_POLLOUT) == 0) return false;
    if (dealer) dealer->full = false;
    roomy.push_back(lane);
    return true;
  });
  for (const auto& lane : roomy) {
    if (links_.contains(lane.link)) events.on_room(lane.link, lane.lane);
  }
}

// True if the lane's share of the turn is used up.
bool Transport::Impl::drain(Lane lane, TransportEvents& events) {
  bool& untold = untold_[index(lane)];
  const bool was_empty = !std::exchange(untold, true);
  auto& router = routers_[index(lane)];
  std::size_t bytes = 0;
  zmq::message_t id;
  zmq::message_t rest;
  for (std::size_t frames = 0; frames < limits::kTurnFrames && bytes < limits::kTurnBytes;
       ++frames) {
    if (!take_part(router, id)) return untold = false;
    zmq::message_t body;
    const bool has_body = id.more() && take_part(router, body);
    const bool one_part = has_body && !body.more();
    for (bool more = has_body && body.more(); more; more = rest.more()) {
      if (!take_part(router, rest)) break;
      bytes += rest.size();
    }
    bytes += body.size();
    const auto from = RoutingId::parse({id.data<char>(), id.size()});
    if (!one_part || !from) {
      ++stats_.malformed;
      continue;
    }
    if (lane == Lane::kControl && endings_.heard(*from, body)) meet(body);
    traffic_->received_frames.fetch_add(1, std::memory_order_relaxed);
    traffic_->received_bytes.fetch_add(body.size(), std::memory_order_relaxed);
    events.on_frame(lane, *from, Frame(std::move(body)));
    if (frames == 0 && was_empty && lane == Lane::kData && events.in_a_hurry()) return false;
  }
  return true;
}

void Transport::Impl::close(Millis flush) {
  for (auto& [id, link] : links_) {
    for (const auto lane : kLanes) drop_dealer(link.dealers[index(lane)], lane, flush);
  }
  links_.clear();
  full_.clear();
  for (auto& router : routers_) close_socket(router, flush);
  endings_.close();
  context_.close();  // waits for the flush, and until the ports are free
  not_for_children_.clear();
}

Result<Transport> Transport::open(const TransportOptions& options) {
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

const Endpoint& Transport::control_endpoint() const { return impl_->control_at_; }
const Endpoint& Transport::data_endpoint() const { return impl_->data_at_; }
Result<LinkId> Transport::open_link(const Endpoint& control, const std::optional<Endpoint>& data) {
  return impl_->open_link(control, data);
}
Result<void> Transport::set_data_endpoint(LinkId link, const Endpoint& data) {
  return impl_->set_data_endpoint(link, data);
}
Endpoint Transport::dialled(const Endpoint& told) const { return impl_->zones_.here(told); }
void Transport::close_link(LinkId link) { impl_->close_link(link); }
void Transport::close_idle(Nanos idle) { impl_->close_idle(idle); }
void Transport::lost_addresses(const std::vector<std::string>& hosts) {
  impl_->lost_addresses(hosts);
}
Sent Transport::send(LinkId link, Lane lane, Bytes& frame) {
  return impl_->send(link, lane, frame);
}
Sent Transport::reply(const RoutingId& client, Bytes& frame) { return impl_->reply(client, frame); }
Turn Transport::poll(Nanos at_most, TransportEvents& events) {
  return impl_->poll(at_most, events);
}
std::vector<Bytes> Transport::take_spare() { return impl_->spare_->take(); }
void Transport::watch(std::span<const int> fds) { impl_->watch(fds); }
void Transport::wake() { impl_->waker_.wake(); }
TransportStats Transport::stats() const { return impl_->stats_; }
void Transport::close(Millis flush) { impl_->close(flush); }

void Transport::metrics(MetricList& out) const {
  const TransportStats now = stats();
  out.gauge("headrace_sockets_outgoing", now.dealers, "Open sockets to other nodes.");
  out.counter("headrace_sockets_evicted_total", now.evicted,
              "Sockets that were closed to make room for others.");
  out.counter("headrace_socket_shortages_total", now.starved,
              "Times that too few file descriptors were free to open a socket.");
  out.counter("headrace_socket_messages_malformed_total", now.malformed,
              "Incoming ZeroMQ messages that did not come from a node or a client.");
}

}  // namespace headrace::transport
