// A protocol error that comes before zmq_connect() has returned, as it can on a busy machine.
//
// zmq_connect() wakes libzmq's I/O thread with write(). This file replaces both functions in the test
// program, so that a test can hold the dialling thread right after that write.
#include <dlfcn.h>

#include <functional>

#include "tests/unit/transport/secure_support.h"
#include "transport/client_channel.h"
#include "transport/dialling/redial_watch.h"

// The thread sanitizer tells libzmq's calls of write() from ours by the caller's address.
#ifndef __SANITIZE_THREAD__

namespace {

thread_local const std::function<void()>* during_dial = nullptr;
thread_local bool dials = false;

template <typename Function>
Function* replaced(const char* name) {
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

// Tests call write() in forked children, where dlsym() may block.
auto* const real_write = replaced<ssize_t(int, const void*, size_t)>("write");

}  // namespace

extern "C" int zmq_connect(void* socket, const char* address) {
  dials = std::string_view(address).starts_with("tcp:");
  const int result = replaced<int(void*, const char*)>("zmq_connect")(socket, address);
  dials = false;
  return result;
}

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): glibc uses reserved names.
extern "C" ssize_t write(int fd, const void* bytes, size_t size) {
  const auto written = real_write(fd, bytes, size);
  if (std::exchange(dials, false) && during_dial != nullptr) (*during_dial)();
  return written;
}

namespace headrace::transport::test {
namespace {

// Calls `dial`, and makes the handshake of its DEALER fail inside zmq_connect().
void fail_early(const Endpoint& at, const std::function<void()>& dial) {
  using namespace std::string_view_literals;
  Bytes greeting("\xff\0\0\0\0\0\0\0\0\x7f\3\0PLAIN"sv);
  greeting.resize(64);
  const RawListener server(at.host, at.port);
  bool failed = false;
  const std::function<void()> refuse = [&] {
    const auto connection = server.accept();
    // libzmq closes the connection after it has dealt with the error.
    failed = connection && tcp_send(connection, greeting) && is_closed(connection);
  };
  during_dial = &refuse;
  dial();
  during_dial = nullptr;
  REQUIRE(failed);
}

TEST_CASE("a DEALER whose handshake fails during the dial accepts no frame, and is given up") {
  const auto lane = GENERATE(Lane::kControl, Lane::kData);
  const bool secure = GENERATE(false, true);
  CAPTURE(lane, secure);
  const ReservedPort reserved;
  const auto at = loopback(reserved);
  zmq::context_t context;
  auto dealer =
      make_dealer(context, lane, RoutingId::peer(node_id(1), 0), Threads::kShared).value();
  if (secure) prepare_after_exchange(dealer, *secured(1).credential, public_key(2));
  RedialWatch watch(lane);
  fail_early(at, [&] { watch = RedialWatch::dial(context, dealer, lane, at).value(); });
  Bytes frame = "kept";
  CHECK(watch.put(dealer, frame) == Put::kFull);
  CHECK(watch.has_given_up(dealer, kRedialAfterError));
}

TEST_CASE("a node dials again after a protocol error during the dial") {
  const auto lane = GENERATE(Lane::kControl, Lane::kData);
  const ReservedPort reserved;
  const auto at = loopback(reserved);
  Station sender(1, Security{});
  const auto link = sender.transport.open_link(at, at).value();
  fail_early(at, [&] { CHECK(sender.send(link, lane, "first") != Sent::kClosed); });
  Station receiver(2, Security{}, at);
  CHECK(turn_all({&sender, &receiver}, [&] {
    sender.send(link, lane, "hello");
    return !receiver.inbox.mail.empty();
  }));
}

TEST_CASE("a client dials its data lane again after a protocol error during the dial") {
  const auto control = open_node(1);
  const ReservedPort reserved;
  const auto at = loopback(reserved);
  auto client = std::move(ClientChannel::open(control.control_endpoint()).value());
  REQUIRE(client.connect(kDeadline));
  REQUIRE(client.set_data_endpoint(at));
  fail_early(at, [&] {
    Bytes frame = "first";
    static_cast<void>(client.send(Lane::kData, frame, Millis{0}));
  });
  Station receiver(2, Security{}, at);
  CHECK(turn_all({&receiver}, [&] {
    Bytes frame = "hello";
    static_cast<void>(client.send(Lane::kData, frame, Millis{0}));
    return !receiver.inbox.mail.empty();
  }));
}

}  // namespace
}  // namespace headrace::transport::test

#endif
