#include "transport/client_channel.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <limits>
#include <string>
#include <utility>

#include "core/trust/pairing_advice.h"
#include "transport/system/forks.h"
#include "transport/dialling/redial_watch.h"
#include "transport/sockets.h"
#include "transport/system/socket_scan.h"
#include "transport/system/standard_streams.h"
#include "transport/system/steady_time.h"
#include "transport/system/tcp.h"
#include "transport/system/thread_sanitizer.h"
#include "transport/certificates/certificate_client.h"
#include "transport/system/waker.h"
#include "transport/dialling/zones.h"

namespace headrace::transport {

namespace {

using SteadyClock = std::chrono::steady_clock;
using wire::Lane;

constexpr int kWatchedForData = ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL | ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL |
                                ZMQ_EVENT_HANDSHAKE_FAILED_AUTH | ZMQ_EVENT_DISCONNECTED;
constexpr int kWatched = kWatchedForData | ZMQ_EVENT_CONNECTED | ZMQ_EVENT_HANDSHAKE_SUCCEEDED |
                         ZMQ_EVENT_CONNECT_RETRIED;

// A call's last words, "bye" or a cancel, get this long to leave.
constexpr Millis kLinger{200};
// Of several addresses of a name the next one is tried when one stays silent for so long. While the
// node is away, they take turns at this distance.
constexpr Millis kSilent{2'000};
constexpr Millis kTurn{1'000};
constexpr Millis kLookForCertificateServer{500};
// So long after its last frame, the data DEALER is not worth a redial. Calls are repeated by then.
constexpr Millis kDataIdle{1'000};
// Without any redial, libzmq discards the unread frames of a connection that ends, which may be the
// last answers of a node that stops. With this pause, the DEALER is replaced long before it redials.
constexpr int kRedialPutOffMs = std::numeric_limits<int>::max();

long left_ms(SteadyClock::time_point end) { return wait_ms(end - SteadyClock::now()); }

SteadyClock::time_point end_of(Millis timeout) {
  constexpr Millis kLongest = std::chrono::hours(24 * 365);  // what the clock can add
  return SteadyClock::now() + std::clamp(timeout, Millis{0}, kLongest);
}

}  // namespace

class ClientChannel::Impl {
 public:
  Impl(const Endpoint& node, Resolver::LookUp look_up, Security security)
      : node_(node),
        security_(std::move(security)),
        look_up_(std::move(look_up)) {
    forget_names();
  }
  ~Impl() {
    stop_monitor(control());
    close_socket(monitor_, Millis{0});
    close_socket(control(), kLinger);
    close_data(kLinger);
  }

  bool is_ours() const { return pid_ == getpid(); }

  Result<void> open();
  Result<void> connect(Millis timeout, const std::function<bool()>& give_up, bool extends);
  Nanos extra_time() const;
  void redial();
  void stop_dialling();
  void resume_dialling();
  void revoke(const trust::RevokedKeys& keys);
  Result<void> set_data_endpoint(const Endpoint& data);
  Result<void> send(Lane lane, Bytes& frame, Millis timeout);
  Result<std::optional<Frame>> recv(Millis timeout);
  std::optional<std::uint64_t> bytes_acknowledged();

  const RoutingId self_ = RoutingId::new_client();
  Waker waker_;
  int control_fd_ = -1;  // The descriptor over which the last frame came.
  std::optional<Error> refusal_;
  bool was_cut_off_ = false;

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
  Result<void> dial_control(const std::optional<Endpoint>& to);
  void close_control();
  void continue_exchange();
  std::optional<Error> look_for_certificate_server();
  Error timeout_error(Millis waited) const;
  int wait(long most_ms, bool for_frames);
  Result<void> open_data();
  void close_data(Millis linger);
  void forget_data();
  void watch_data();
  void renew_if_given_up(Lane lane);
  void watch();
  void forget_names() { names_.emplace([this] { waker_.wake(); }, look_up_); }
  std::optional<Resolver::Hosts> addresses();
  std::optional<std::size_t> seek(Millis pause);

  const Endpoint node_;
  Security security_;
  std::optional<CertificateClient> exchange_;
  std::optional<Listener> listener_;  // as the latest certificate exchange has found it
  const pid_t pid_ = getpid();
  zmq::context_t context_ = make_context(1);
  std::array<LaneDealer, 2> dealers_{
      {{{}, RedialWatch(Lane::kControl), {}}, {{}, RedialWatch(Lane::kData), {}}}};
  std::optional<Endpoint> at_;  // what is dialled: a number
  std::optional<NotForChildren> not_for_children_;
  std::size_t turn_ = 0;        // of the addresses of a name
  SteadyClock::time_point dialled_{};
  std::optional<Endpoint> data_at_;
  zmq::socket_t data_monitor_;
  int data_monitor_fd_ = -1;
  SteadyClock::time_point data_sent_at_{};
  bool data_handshake_failed_ = false;  // libzmq reports the end of that connection next
  std::optional<SteadyClock::time_point> report_data_loss_at_;
  zmq::socket_t monitor_;
  std::uint64_t monitors_made_ = 0;
  State state_ = State::kDialing;
  std::optional<Nanos> round_trip_;  // Set once the control port has accepted the connection.
  MonoTime exchange_began_{};
  Nanos exchange_took_{};
  // Since then the control connection has ended, and libzmq has announced no redial.
  std::optional<SteadyClock::time_point> ended_at_;
  bool has_failed_ = false;  // since the control socket was opened, so libzmq may be backing off
  bool stopped_ = false;     // by stop_dialling()
  bool broke_ = false;  // a connection that stood is gone, and recv() has not said so yet
  const Resolver::LookUp look_up_;
  Resolver::Hosts last_hosts_;
  std::optional<Resolver> names_;
};

Result<void> ClientChannel::Impl::open() {
  if (auto good = check_dialable(node_); !good) return good;
  if (auto good = check_zone(node_); !good) return good;
  if (node_.is_numeric()) at_ = node_;  // else seek() finds one
  return open_control();
}

// Begins anew with `at_`, if that is known.
Result<void> ClientChannel::Impl::open_control() {
  if (!security_.credential) return dial_control(at_);
  close_control();
  forget_data();
  listener_.reset();
  if (!at_) return {};
  const auto is_revoked = [this](const trust::Key& key) { return security_.revoked.contains(key); };
  exchange_began_ = steady_now();
  exchange_.emplace(*at_, security_, is_revoked, exchange_began_);
  return {};
}

void ClientChannel::Impl::close_control() {
  stop_monitor(control());
  close_socket(control(), Millis{0});
  close_socket(monitor_, Millis{0});
  state_ = State::kDialing;
  has_failed_ = false;
  ended_at_.reset();
  round_trip_.reset();
}

// Replaces the control DEALER and its monitor.
Result<void> ClientChannel::Impl::dial_control(const std::optional<Endpoint>& to) {
  auto dealer = make_dealer(context_, Lane::kControl, self_, Threads::kShared);
  if (!dealer) return fail(dealer.error());
  prepare_for_client(*dealer);
  if (listener_) {
    prepare_after_exchange(*dealer, *security_.credential, listener_->key);
    dealer->set(zmq::sockopt::reconnect_ivl, kRedialPutOffMs);
  }
  auto monitor = make_monitor(context_, *dealer, std::to_string(++monitors_made_), kWatched);
  if (!monitor) return fail(monitor.error());
  close_control();
  monitor_ = std::move(*monitor);
  dealer_of(Lane::kControl) = {std::move(*dealer), RedialWatch(Lane::kControl), SteadyClock::now()};
  if (!to) return {};
  not_for_children_.emplace(NotForChildren::connection(*to));
  return dial(control(), *to);
}

void ClientChannel::Impl::continue_exchange() {
  const auto outcome = exchange_->step(steady_now());
  if (!outcome) return;
  exchange_took_ = steady_now() - exchange_began_;
  was_cut_off_ |= !*outcome && exchange_->has_met_server();
  exchange_.reset();
  const bool refused = !*outcome && outcome->error().code == Code::kForbidden;
  refusal_ = refused ? std::optional(outcome->error()) : std::nullopt;
  if (*outcome) listener_ = **outcome;
  if (*outcome && dial_control(listener_->control)) return;
  state_ = State::kFailed;
  has_failed_ = true;
  ended_at_ = SteadyClock::now();
}

// To libzmq, a certificate server looks like a connection that breaks. This check blocks briefly.
std::optional<Error> ClientChannel::Impl::look_for_certificate_server() {
  if (security_.credential || !at_) return std::nullopt;
  CertificateClient look(*at_, security_, {}, steady_now());
  const auto end = end_of(kLookForCertificateServer) + 3 * round_trip_.value_or(Nanos{0});
  auto outcome = look.step(steady_now());
  for (; !outcome && left_ms(end) > 0; outcome = look.step(steady_now())) {
    pollfd item{look.fd(), POLLIN, 0};
    ::poll(&item, 1, static_cast<int>(left_ms(end)));
  }
  if (!outcome || *outcome || outcome->error().code != Code::kForbidden) return std::nullopt;
  return Error{Code::kForbidden,
               outcome->error().message + "; to get one, " + trust::how_to_pair() +
                   "; or name a credential with --credential or $HEADRACE_CREDENTIAL"};
}

// Returns 0 if the time has passed.
int ClientChannel::Impl::wait(long most_ms, bool for_frames) {
  std::array<zmq_pollitem_t, 4> items{{{nullptr, waker_.fd(), ZMQ_POLLIN, 0}}};
  std::size_t count = 1;
  if (exchange_) {
    items[count++] = {nullptr, exchange_->fd(), ZMQ_POLLIN, 0};
    most_ms = std::min<long>(most_ms, wait_ms(exchange_->deadline() - steady_now()));
  } else if (control()) {
    items[count++] = {monitor_.handle(), 0, ZMQ_POLLIN, 0};
    if (for_frames) items[count++] = {control().handle(), 0, ZMQ_POLLIN, 0};
  }
  // By its descriptor, because asking the socket would cost each call further system calls.
  if (data_monitor_) items[count++] = {nullptr, data_monitor_fd_, ZMQ_POLLIN, 0};
  const int ready = zmq_poll(items.data(), static_cast<int>(count), most_ms);
  if (ready > 0 && data_monitor_ && items[count - 1].revents != 0) watch_data();
  return ready;
}

Result<void> ClientChannel::Impl::open_data() {
  auto dealer = make_dealer(context_, Lane::kData, self_, Threads::kShared);
  if (!dealer) return fail(dealer.error());
  if (listener_) prepare_after_exchange(*dealer, *security_.credential, listener_->key);
  auto watch = RedialWatch::dial(context_, *dealer, Lane::kData, *data_at_, extra_time());
  if (!watch) return fail(watch.error());
  close_data(kLinger);
  // Without descriptors for a monitor, the DEALER works all the same.
  auto monitor = make_monitor(context_, *dealer, std::to_string(++monitors_made_), kWatchedForData);
  dealer_of(Lane::kData) = {std::move(*dealer), std::move(*watch), SteadyClock::now()};
  data_sent_at_ = dealer_of(Lane::kData).opened;
  if (!monitor) return {};
  data_monitor_ = std::move(*monitor);
  data_monitor_fd_ = data_monitor_.get(zmq::sockopt::fd);
  // The descriptor announces only what comes after the monitor was found empty.
  watch_data();
  return {};
}

void ClientChannel::Impl::close_data(Millis linger) {
  stop_monitor(dealer_of(Lane::kData).socket);
  close_socket(dealer_of(Lane::kData).socket, linger);
  close_socket(data_monitor_, Millis{0});
  data_handshake_failed_ = false;
}

void ClientChannel::Impl::forget_data() {
  close_data(Millis{0});
  data_at_.reset();
  report_data_loss_at_.reset();
}

// After a failed handshake the frames are still queued, so the DEALER stays and libzmq redials. With a
// credential libzmq does not redial, and recv() reports the loss. That report waits a moment, because
// the caller then dials again at once.
void ClientChannel::Impl::watch_data() {
  while (const auto event = take_event(data_monitor_)) {
    if (event->number != ZMQ_EVENT_DISCONNECTED) {
      data_handshake_failed_ = true;
      if (listener_ && !report_data_loss_at_)
        report_data_loss_at_ = dealer_of(Lane::kData).opened + kRedialAfterError;
    } else if (!std::exchange(data_handshake_failed_, false) &&
               SteadyClock::now() - data_sent_at_ >= kDataIdle) {
      close_data(Millis{0});
    }
  }
}

// If no new socket is to be had, the next call tries again.
void ClientChannel::Impl::renew_if_given_up(Lane lane) {
  auto& dealer = dealer_of(lane);
  const auto now = SteadyClock::now();
  if (lane == Lane::kControl) {
    watch();
    if (ended_at_ && now - *ended_at_ >= kRedialAfterError) static_cast<void>(open_control());
  } else if (dealer.watch.has_given_up(dealer.socket, now - dealer.opened)) {
    static_cast<void>(open_data());
  }
}

// The earlier addresses serve if the name server fails, or stays silent after resume_dialling().
std::optional<Resolver::Hosts> ClientChannel::Impl::addresses() {
  auto hosts = names_->addresses(node_.host);
  if (hosts && !hosts->empty()) last_hosts_ = *hosts;
  const bool awaits_answer = !hosts && !at_ && SteadyClock::now() - dialled_ < kSilent;
  if (awaits_answer || last_hosts_.empty()) return hosts;
  return last_hosts_;
}

// Goes on to the next address of a node that was given by its name, if the last one has failed and
// `pause` has passed since. How many addresses there are; nothing while nobody knows.
std::optional<std::size_t> ClientChannel::Impl::seek(Millis pause) {
  if (node_.is_numeric()) return 1;
  const auto hosts = addresses();
  if (!hosts || hosts->empty()) return hosts ? std::optional<std::size_t>(0) : std::nullopt;
  const auto waited = SteadyClock::now() - dialled_;
  const bool failed = state_ == State::kFailed && waited >= pause;
  if (at_ && !failed && waited < kSilent + extra_time()) return hosts->size();
  dialled_ = SteadyClock::now();
  state_ = State::kDialing;
  const Endpoint next{(*hosts)[turn_++ % hosts->size()], node_.port};
  if (at_ == next) return hosts->size();  // libzmq dials on
  at_ = next;
  if (!open_control()) {
    state_ = State::kFailed;
    ended_at_ = dialled_;
  }
  return hosts->size();
}

// Takes in what the certificate exchange and the monitor have seen.
void ClientChannel::Impl::watch() {
  if (exchange_) continue_exchange();
  while (const auto event = take_event(monitor_)) {
    const auto number = event->number;
    if (number == ZMQ_EVENT_CONNECTED) {
      round_trip_ = tcp_counts(event->value).round_trip;
      continue;
    }
    const bool stood = state_ == State::kConnected;
    state_ = number == ZMQ_EVENT_HANDSHAKE_SUCCEEDED ? State::kConnected : State::kFailed;
    has_failed_ = state_ == State::kFailed;
    if (stood && state_ == State::kFailed) broke_ = true;
    was_cut_off_ |= number == ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL || (stood && has_failed_);
    const bool redials = number == ZMQ_EVENT_CONNECT_RETRIED && !listener_;
    const bool goes_on = state_ == State::kConnected || redials;
    ended_at_ = goes_on ? std::nullopt : std::optional(SteadyClock::now());
  }
}

void ClientChannel::Impl::stop_dialling() {
  if (!has_failed_) return;
  close_control();
  forget_data();
  exchange_.reset();
  refusal_.reset();
  broke_ = false;
  stopped_ = true;
}

// If no socket is to be had, the next call tries again.
void ClientChannel::Impl::resume_dialling() {
  if (!stopped_) return;
  dialled_ = SteadyClock::now();
  if (node_.is_numeric()) {
    stopped_ = !open_control();
    return;
  }
  // The name may have moved meanwhile. seek() dials when the name server has answered.
  forget_names();
  at_.reset();
  turn_ = 0;
  stopped_ = false;
}

// The exchange that follows is refused, unless another node has taken the address.
void ClientChannel::Impl::revoke(const trust::RevokedKeys& keys) {
  security_.revoked.insert(keys.begin(), keys.end());
  if (!listener_ || !listener_->key || !security_.revoked.contains(*listener_->key)) return;
  broke_ |= state_ == State::kConnected;
  static_cast<void>(open_control());
}

void ClientChannel::Impl::redial() {
  resume_dialling();
  watch();
  forget_data();
  if (has_failed_ && state_ != State::kConnected && open_control()) broke_ = false;
}

Nanos ClientChannel::Impl::extra_time() const {
  if (exchange_ && exchange_->has_met_server()) return kHandshakeTime;
  const auto round_trip =
      exchange_ ? tcp_counts(exchange_->fd()).round_trip : round_trip_.value_or(Nanos{0});
  const auto measured = listener_ ? exchange_took_ + listener_->extra_time : Nanos{0};
  return std::min<Nanos>(std::max(measured, kRoundTripsToConnect * round_trip), kHandshakeTime);
}

Error ClientChannel::Impl::timeout_error(Millis waited) const {
  const auto within = " within " + std::to_string(waited.count()) + " ms";
  const auto answers = "the node at " + node_.text() + " answers, but ";
  const bool was_admitted = listener_ && listener_->key;
  if (was_admitted && !round_trip_ && waited > exchange_took_ + listener_->extra_time) {
    return {Code::kProtocol, answers + "its port " + std::to_string(listener_->control.port) +
                                 " does not; a secure node needs three open TCP ports"};
  }
  if (was_admitted || extra_time() > waited) {
    return {Code::kProtocol, answers + "connecting has not finished" + within +
                                 ": the link is slow or the node is busy; allow a longer timeout"};
  }
  return {Code::kTimeout, "no answer from " + node_.text() + within + ": is the node running?"};
}

Result<void> ClientChannel::Impl::connect(Millis timeout, const std::function<bool()>& give_up,
                                          bool extends) {
  const auto began = SteadyClock::now();
  const auto end = end_of(timeout);
  if (state_ == State::kFailed) state_ = State::kDialing;
  refusal_.reset();
  was_cut_off_ = false;
  watch();
  for (std::size_t failed = 0; state_ != State::kConnected; watch()) {
    if (refusal_) return fail(*refusal_);
    const bool has_failed = state_ == State::kFailed;
    const auto tried = at_;
    const auto places = seek(Millis{0});
    const bool has_moved = tried && !node_.is_numeric() && std::ranges::count(last_hosts_, tried->host) == 0;
    failed += has_failed && !has_moved ? 1 : 0;
    renew_if_given_up(Lane::kControl);
    if (places == 0u) {
      return fail(Code::kNotFound, "cannot resolve host " + node_.host +
                                       ": check the name, or give the node's address");
    }
    if (places && failed >= *places) {
      // A refusal comes at once. A frozen node accepts the connection, and the handshake times out.
      const bool silent = SteadyClock::now() - began >= kReplyTime * 9 / 10;
      if (auto secure = look_for_certificate_server()) return fail(std::move(*secure));
      if (silent) return fail(Code::kTimeout, "no answer to the handshake from " + node_.text());
      return fail(Code::kUnreachable, "no node answers at " + node_.text() +
                                          ": start one there (headrace node), or name another");
    }
    if (give_up && give_up()) return fail(Code::kTimeout, "the wait was interrupted");
    const auto extra = std::chrono::floor<Millis>(extends ? extra_time() : Nanos{0});
    const auto left = left_ms(end + extra);
    if (wait(std::min<long>(left, kRedialAfterError.count()), false) == 0 && left == 0)
      return fail(timeout_error(timeout + extra));
    waker_.clear();
  }
  return {};
}

Result<void> ClientChannel::Impl::set_data_endpoint(const Endpoint& data) {
  if (auto good = check_dialable(data); !good) return good;
  if (security_.credential && !listener_)
    return fail(Code::kUnreachable, "the node at " + node_.text() + " is not connected");
  auto at = data;
  // Of a link-local address the node names the interface that it has there.
  if (data.is_link_local() && node_.is_link_local()) at.host = node_.host;
  if (data.host == node_.host && at_) at.host = at_->host;
  if (listener_) at.host = listener_->control.host;
  if (data_at_ == at) return {};
  if (!at.is_numeric()) return fail(Code::kInvalid, "cannot connect to an unresolved host name: " + at.text());
  close_data(kLinger);
  data_at_ = at;
  return {};
}

Result<void> ClientChannel::Impl::send(Lane lane, Bytes& frame, Millis timeout) {
  auto& dealer = dealer_of(lane);
  if (lane == Lane::kData && data_at_ && !dealer.socket) {
    if (auto opened = open_data(); !opened) return opened;
  }
  if (!dealer.socket) return fail(Code::kInvalid, "the lane is not connected yet");
  // libzmq may have stopped redialling, and a caller that only sends must notice that too.
  if (lane == Lane::kControl && state_ != State::kConnected) renew_if_given_up(lane);
  // The frame would be lost with the DEALERs, which the next certificate exchange replaces.
  if (listener_ && ended_at_)
    return fail(Code::kUnreachable, "the connection to " + node_.text() + " broke");
  const auto end = end_of(timeout);
  const auto now = SteadyClock::now();
  if (lane == Lane::kData) data_sent_at_ = now;
  if (dealer.watch.never_connected(now - dealer.opened)) renew_if_given_up(lane);
  while (!dealer.socket || dealer.watch.put(dealer.socket, frame) != Put::kDone) {
    renew_if_given_up(lane);
    if (!dealer.socket) return fail(Code::kUnreachable, "the connection to " + node_.text() + " broke");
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
    if (control() && take_part(control(), body)) {
      control_fd_ = unchecked([&] { return zmq_msg_get(body.handle(), ZMQ_SRCFD); });
      if (!body.more()) return Frame(std::move(body));
      while (body.more() && take_part(control(), body)) continue;  // no frame of ours: dropped
      continue;
    }
    const bool visiting = exchange_.has_value();
    const bool stood = state_ == State::kConnected;
    watch();
    if (stood && state_ != State::kConnected) continue;  // The last frames go before the error.
    if (visiting && !exchange_) return std::optional<Frame>{};  // The caller may have frames to send.
    const bool connected = state_ == State::kConnected;
    if (!connected && !stopped_) {
      const bool had_address = at_.has_value();
      seek(kTurn);
      if (!had_address && at_) return std::optional<Frame>{};  // The caller may have frames to send.
      renew_if_given_up(Lane::kControl);
    }
    if (report_data_loss_at_ && SteadyClock::now() >= *report_data_loss_at_) {
      report_data_loss_at_.reset();
      close_data(Millis{0});
      broke_ = true;
    }
    if (std::exchange(broke_, false)) {
      return fail(Code::kUnreachable, "the connection to " + node_.text() + " broke");
    }
    if (waker_.clear()) return std::optional<Frame>{};
    const auto left = left_ms(end);
    auto most = connected || stopped_ ? left : std::min<long>(left, kRedialAfterError.count());
    if (report_data_loss_at_) most = std::min(most, left_ms(*report_data_loss_at_));
    if (wait(most, true) == 0 && left == 0) return std::optional<Frame>{};
  }
}

Result<ClientChannel> ClientChannel::open(const Endpoint& node, Resolver::LookUp look_up,
                                          Security security) {
  fill_standard_streams();
  auto impl = std::make_unique<Impl>(node, std::move(look_up), std::move(security));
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
Result<void> ClientChannel::connect(Millis timeout, const std::function<bool()>& give_up,
                                    bool extends) {
  return impl_->connect(timeout, give_up, extends);
}
Nanos ClientChannel::extra_time() const { return impl_->extra_time(); }
void ClientChannel::redial() { impl_->redial(); }
void ClientChannel::stop_dialling() { impl_->stop_dialling(); }
void ClientChannel::resume_dialling() { impl_->resume_dialling(); }
void ClientChannel::revoke(const trust::RevokedKeys& keys) { impl_->revoke(keys); }
bool ClientChannel::was_cut_off() const { return impl_->was_cut_off_; }
const Error* ClientChannel::refusal() const { return impl_->refusal_ ? &*impl_->refusal_ : nullptr; }
Result<void> ClientChannel::set_data_endpoint(const Endpoint& data) {
  return impl_->set_data_endpoint(data);
}
Result<void> ClientChannel::send(wire::Lane lane, Bytes& frame, Millis timeout) {
  return impl_->send(lane, frame, timeout);
}
Result<std::optional<Frame>> ClientChannel::recv(Millis timeout) { return impl_->recv(timeout); }
void ClientChannel::wake() { impl_->waker_.wake(); }

// Other connections of this process to the same node count too. They share the link.
std::optional<std::uint64_t> ClientChannel::Impl::bytes_acknowledged() {
  std::optional<std::uint64_t> bytes;
  const auto& data = dealer_of(Lane::kData);
  if (data.watch.holds_first() && !data.watch.never_connected(SteadyClock::now() - data.opened)) bytes = 0;
  for (const SocketState& socket : scan_sockets([this](int, const Endpoint& peer) { return peer == data_at_; })) {
    if (socket.has_backlog) bytes = bytes.value_or(0) + socket.acknowledged;
  }
  return bytes;
}
std::optional<std::uint64_t> ClientChannel::bytes_acknowledged() const { return impl_->bytes_acknowledged(); }
std::uint64_t ClientChannel::bytes_received() const { return tcp_counts(impl_->control_fd_).received; }

}  // namespace headrace::transport
