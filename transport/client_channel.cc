#include "transport/client_channel.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstring>
#include <string>
#include <utility>

#include "transport/forks.h"
#include "transport/redial_watch.h"
#include "transport/sockets.h"
#include "transport/standard_streams.h"
#include "transport/waker.h"
#include "transport/zones.h"

namespace headrace::transport {

namespace {

using SteadyClock = std::chrono::steady_clock;
using wire::Lane;

constexpr const char* kMonitor = "inproc://monitor-";
constexpr int kWatched = ZMQ_EVENT_HANDSHAKE_SUCCEEDED | ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL |
                         ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL | ZMQ_EVENT_HANDSHAKE_FAILED_AUTH |
                         ZMQ_EVENT_CONNECT_RETRIED | ZMQ_EVENT_DISCONNECTED;

// A call's last words, "bye" or a cancel, get this long to leave.
constexpr Millis kLinger{200};
// Of several addresses of a name the next one is tried when one stays silent for so long. While the
// node is away, they take turns at this distance.
constexpr Millis kSilent{2'000};
constexpr Millis kTurn{1'000};

// What is left until `end`, in whole milliseconds, never too short.
long left_ms(SteadyClock::time_point end) {
  const auto left = std::chrono::ceil<Millis>(end - SteadyClock::now()).count();
  return static_cast<long>(std::max<Millis::rep>(left, 0));
}

SteadyClock::time_point end_of(Millis timeout) {
  constexpr Millis kLongest = std::chrono::hours(24 * 365);  // what the clock can add
  return SteadyClock::now() + std::clamp(timeout, Millis{0}, kLongest);
}

}  // namespace

class ClientChannel::Impl {
 public:
  Impl(const Endpoint& node, Names::LookUp look_up)
      : node_(node), names_([this] { waker_.wake(); }, std::move(look_up)) {}
  ~Impl() {
    close_socket(monitor_, Millis{0});
    for (auto& dealer : dealers_) close_socket(dealer.socket, kLinger);
  }

  bool is_ours() const { return pid_ == getpid(); }

  Result<void> open();
  Result<void> connect(Millis timeout);
  Result<void> set_data_endpoint(const Endpoint& data);
  Result<void> send(Lane lane, Bytes& frame, Millis timeout);
  Result<std::optional<Frame>> recv(Millis timeout);

  const RoutingId self_ = RoutingId::new_client();
  Waker waker_;

 private:
  enum class State : unsigned char { kDialing, kFailed, kConnected };

  struct LaneDealer {
    zmq::socket_t socket;
    RedialWatch watch;
    SteadyClock::time_point opened;
  };

  LaneDealer& dealer_of(Lane lane) { return dealers_[static_cast<std::size_t>(lane)]; }
  zmq::socket_t& control() { return dealer_of(Lane::kControl).socket; }
  Result<void> open_control();
  Result<void> open_data(const Endpoint& at);
  void renew_if_given_up(Lane lane);
  void watch();
  std::optional<std::size_t> seek(Millis pause);

  const Endpoint node_;
  const pid_t pid_ = getpid();
  zmq::context_t context_{1};
  std::array<LaneDealer, 2> dealers_{
      {{{}, RedialWatch(Lane::kControl), {}}, {{}, RedialWatch(Lane::kData), {}}}};
  std::optional<Endpoint> at_;  // what is dialled: a number
  std::optional<NotForChildren> not_for_children_;
  std::size_t turn_ = 0;        // of the addresses of a name
  SteadyClock::time_point dialled_{};
  std::optional<Endpoint> data_at_;
  zmq::socket_t monitor_;
  std::uint64_t monitors_made_ = 0;
  State state_ = State::kDialing;
  // Since then the control connection has ended, and libzmq has announced no redial.
  std::optional<SteadyClock::time_point> ended_at_;
  bool broke_ = false;  // a connection that stood is gone, and recv() has not said so yet
  Names names_;
};

Result<void> ClientChannel::Impl::open() {
  if (auto good = check_dialable(node_); !good) return good;
  if (auto good = check_zone(node_); !good) return good;
  if (node_.is_numeric()) at_ = node_;  // else seek() finds one
  return open_control();
}

// Replaces the control DEALER and its monitor, and dials `at_` if that is known.
Result<void> ClientChannel::Impl::open_control() {
  auto dealer = make_dealer(context_, Lane::kControl, self_, Threads::kShared);
  if (!dealer) return fail(dealer.error());
  const auto address = kMonitor + std::to_string(++monitors_made_);
  if (zmq_socket_monitor(dealer->handle(), address.c_str(), kWatched) != 0) {
    return fail(Code::kFull, std::string("cannot create a socket: ") + zmq_strerror(zmq_errno()));
  }
  zmq::socket_t monitor;
  try {
    monitor = zmq::socket_t(context_, zmq::socket_type::pair);
    monitor.connect(address);
  } catch (const zmq::error_t& error) {
    return fail(Code::kFull, std::string("cannot create a socket: ") + error.what());
  }
  // libzmq's thread would wait for ever to hand an event to a monitor whose reader is closed.
  if (control()) zmq_socket_monitor(control().handle(), nullptr, 0);
  close_socket(control(), Millis{0});
  close_socket(monitor_, Millis{0});
  monitor_ = std::move(monitor);
  dealer_of(Lane::kControl) = {std::move(*dealer), RedialWatch(Lane::kControl), SteadyClock::now()};
  state_ = State::kDialing;
  ended_at_.reset();
  if (!at_) return {};
  not_for_children_.emplace(NotForChildren::connection(*at_));
  return dial(control(), *at_);
}

Result<void> ClientChannel::Impl::open_data(const Endpoint& at) {
  auto dealer = make_dealer(context_, Lane::kData, self_, Threads::kShared);
  if (!dealer) return fail(dealer.error());
  if (auto dialled = dial(*dealer, at); !dialled) return dialled;
  close_socket(dealer_of(Lane::kData).socket, kLinger);
  dealer_of(Lane::kData) = {std::move(*dealer), RedialWatch(Lane::kData), SteadyClock::now()};
  data_at_ = at;
  return {};
}

// If no new socket is to be had, the next call tries again.
void ClientChannel::Impl::renew_if_given_up(Lane lane) {
  auto& dealer = dealer_of(lane);
  const auto now = SteadyClock::now();
  if (lane == Lane::kControl) {
    watch();
    if (ended_at_ && now - *ended_at_ >= kRedialAfterError) static_cast<void>(open_control());
  } else if (dealer.watch.has_given_up(dealer.socket, now - dealer.opened)) {
    static_cast<void>(open_data(*data_at_));
  }
}

// Goes on to the next address of a node that was given by its name, if the last one has failed and
// `pause` has passed since. How many addresses there are; nothing while nobody knows.
std::optional<std::size_t> ClientChannel::Impl::seek(Millis pause) {
  if (node_.is_numeric()) return 1;
  const auto hosts = names_.addresses(node_.host);
  if (!hosts || hosts->empty()) return hosts ? std::optional<std::size_t>(0) : std::nullopt;
  const auto waited = SteadyClock::now() - dialled_;
  const bool failed = state_ == State::kFailed && waited >= pause;
  if (at_ && !failed && waited < kSilent) return hosts->size();
  dialled_ = SteadyClock::now();
  state_ = State::kDialing;
  const Endpoint next{(*hosts)[turn_++ % hosts->size()], node_.port};
  if (at_ == next) return hosts->size();  // libzmq dials on
  at_ = next;
  if (!open_control()) state_ = State::kFailed;
  return hosts->size();
}

// Takes in what the monitor has seen. An event is two parts: number and value, address.
void ClientChannel::Impl::watch() {
  zmq::message_t event;
  zmq::message_t address;
  while (take_part(monitor_, event)) {
    if (event.more()) take_part(monitor_, address);
    std::uint16_t number = 0;
    if (event.size() < sizeof(number)) continue;
    std::memcpy(&number, event.data(), sizeof(number));
    const bool stood = state_ == State::kConnected;
    state_ = number == ZMQ_EVENT_HANDSHAKE_SUCCEEDED ? State::kConnected : State::kFailed;
    if (stood && state_ == State::kFailed) broke_ = true;
    const bool goes_on = state_ == State::kConnected || number == ZMQ_EVENT_CONNECT_RETRIED;
    ended_at_ = goes_on ? std::nullopt : std::optional(SteadyClock::now());
  }
}

Result<void> ClientChannel::Impl::connect(Millis timeout) {
  const auto end = end_of(timeout);
  watch();
  if (state_ == State::kFailed) state_ = State::kDialing;
  for (std::size_t failed = 0; state_ != State::kConnected; watch()) {
    failed += state_ == State::kFailed ? 1 : 0;
    const auto places = seek(Millis{0});
    renew_if_given_up(Lane::kControl);
    if (places == 0u) {
      return fail(Code::kNotFound, "cannot resolve host " + node_.host +
                                       ": check the name, or give the node's address");
    }
    if (places && failed >= *places) {
      return fail(Code::kUnreachable, "no node answers at " + node_.text() +
                                          ": start one there (headrace node), or name another");
    }
    std::array<zmq_pollitem_t, 2> items{
        {{monitor_.handle(), 0, ZMQ_POLLIN, 0}, {nullptr, waker_.fd(), ZMQ_POLLIN, 0}}};
    const auto left = left_ms(end);
    const auto wait = std::min<long>(left, kRedialAfterError.count());
    if (zmq_poll(items.data(), 2, wait) == 0 && left == 0) {
      return fail(Code::kTimeout, "no answer from " + node_.text() + " within " +
                                      std::to_string(timeout.count()) +
                                      " ms: check the address and that the node is running");
    }
    waker_.clear();
  }
  return {};
}

Result<void> ClientChannel::Impl::set_data_endpoint(const Endpoint& data) {
  if (auto good = check_dialable(data); !good) return good;
  auto at = data;
  // Of a link-local address the node names the interface that it has there.
  if (data.is_link_local() && node_.is_link_local()) at.host = node_.host;
  if (data.host == node_.host && at_) at.host = at_->host;
  if (data_at_ == at) return {};
  return open_data(at);
}

Result<void> ClientChannel::Impl::send(Lane lane, Bytes& frame, Millis timeout) {
  auto& dealer = dealer_of(lane);
  if (!dealer.socket) return fail(Code::kInvalid, "the node's data endpoint is not known yet");
  const auto end = end_of(timeout);
  if (dealer.watch.never_connected(SteadyClock::now() - dealer.opened)) renew_if_given_up(lane);
  while (dealer.watch.put(dealer.socket, frame) != Put::kDone) {
    renew_if_given_up(lane);
    zmq_pollitem_t item{dealer.socket.handle(), 0, ZMQ_POLLOUT, 0};
    const auto left = left_ms(end);
    if (zmq_poll(&item, 1, std::min<long>(left, kRedialAfterError.count())) == 0 && left == 0) {
      return fail(Code::kTimeout, "node at " + node_.text() + " accepted no data for " +
                                      std::to_string(timeout.count()) +
                                      " ms: it is gone or overloaded");
    }
  }
  return {};
}

Result<std::optional<Frame>> ClientChannel::Impl::recv(Millis timeout) {
  const auto end = end_of(timeout);
  for (;;) {
    zmq::message_t body;
    if (take_part(control(), body)) {
      if (!body.more()) return Frame(std::move(body));
      while (body.more() && take_part(control(), body)) continue;  // no frame of ours: dropped
      continue;
    }
    watch();
    const bool connected = state_ == State::kConnected;
    if (!connected) {
      seek(kTurn);
      renew_if_given_up(Lane::kControl);
    }
    if (std::exchange(broke_, false)) {
      return fail(Code::kUnreachable, "the connection to " + node_.text() + " broke");
    }
    if (waker_.clear()) return std::optional<Frame>{};
    std::array<zmq_pollitem_t, 3> items{{{control().handle(), 0, ZMQ_POLLIN, 0},
                                         {monitor_.handle(), 0, ZMQ_POLLIN, 0},
                                         {nullptr, waker_.fd(), ZMQ_POLLIN, 0}}};
    const auto left = left_ms(end);
    const auto wait = connected ? left : std::min<long>(left, kRedialAfterError.count());
    if (zmq_poll(items.data(), 3, wait) == 0 && left == 0) return std::optional<Frame>{};
  }
}

Result<ClientChannel> ClientChannel::open(const Endpoint& node, Names::LookUp look_up) {
  fill_standard_streams();
  auto impl = std::make_unique<Impl>(node, std::move(look_up));
  if (auto opened = impl->open(); !opened) return fail(opened.error());
  return ClientChannel(std::move(impl));
}

ClientChannel::ClientChannel(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
ClientChannel::ClientChannel(ClientChannel&&) noexcept = default;

ClientChannel::~ClientChannel() {
  // In a forked child the sockets are the parent's.
  if (impl_ && !impl_->is_ours()) static_cast<void>(impl_.release());
}

const RoutingId& ClientChannel::routing_id() const { return impl_->self_; }
Result<void> ClientChannel::connect(Millis timeout) { return impl_->connect(timeout); }
Result<void> ClientChannel::set_data_endpoint(const Endpoint& data) {
  return impl_->set_data_endpoint(data);
}
Result<void> ClientChannel::send(wire::Lane lane, Bytes& frame, Millis timeout) {
  return impl_->send(lane, frame, timeout);
}
Result<std::optional<Frame>> ClientChannel::recv(Millis timeout) { return impl_->recv(timeout); }
void ClientChannel::wake() { impl_->waker_.wake(); }

}  // namespace headrace::transport
