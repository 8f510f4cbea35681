#include "tools/bench/lan/plain_tcp.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <cerrno>
#include <functional>
#include <stdexcept>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "tools/bench/must.h"
#include "tools/bench/stats.h"
#include "transport/system/tcp.h"

namespace headrace::bench {
namespace {

constexpr std::uint16_t kPlainTcpPort = 5001;  // All ports are free in a new namespace.

void expect_of_tcp(bool done, const char* what) {
  if (!done) throw std::system_error(errno, std::generic_category(), what);
}

// One end of a blocking connection that carries blocks of one size. The functions may throw.
class PlainConnection final {
 public:
  PlainConnection(transport::Descriptor socket, std::size_t size)
      : socket_(std::move(socket)), block_(size, 'x') {
    const int on = 1;
    expect_of_tcp(::setsockopt(socket_.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0,
                  "cannot open a connection");
  }

  void send() {
    for (std::size_t at = 0; at < block_.size();) {
      const auto sent = ::send(socket_.get(), &block_[at], block_.size() - at, MSG_NOSIGNAL);
      expect_of_tcp(sent > 0, "cannot send");
      at += static_cast<std::size_t>(sent);
    }
  }

  void receive() {
    for (std::size_t at = 0; at < block_.size();) {
      const auto received = ::recv(socket_.get(), &block_[at], block_.size() - at, MSG_WAITALL);
      if (received == 0) throw std::runtime_error("the connection has ended early");
      expect_of_tcp(received > 0, "cannot receive");
      at += static_cast<std::size_t>(received);
    }
  }

 private:
  transport::Descriptor socket_;
  std::string block_;
};

using PlainEnd = std::function<void(PlainConnection&)>;

Result<void> run_plain_ends(const Machines& machines, std::size_t size, const PlainEnd& first,
                            const PlainEnd& second) {
  const auto address = transport::address_of({machines.address(1), kPlainTcpPort}).value();
  const Shared<std::atomic<std::uint32_t>> listening;
  const auto accept = [&]() -> Result<void> {
    machines.enter(1);
    const transport::Descriptor listener(::socket(AF_INET, SOCK_STREAM, 0));
    expect_of_tcp(::bind(listener.get(), address.get(), address.size) == 0, "cannot bind");
    expect_of_tcp(::listen(listener.get(), 1) == 0, "cannot listen");
    *listening = 1;
    PlainConnection end(transport::Descriptor(::accept(listener.get(), nullptr, nullptr)), size);
    second(end);
    return {};
  };
  const auto dial = [&]() -> Result<void> {
    machines.enter(0);
    must(await(*listening, 1, kStart, "the listener"));
    transport::Descriptor socket(::socket(AF_INET, SOCK_STREAM, 0));
    expect_of_tcp(::connect(socket.get(), address.get(), address.size) == 0, "cannot connect");
    PlainConnection end(std::move(socket), size);
    first(end);
    return {};
  };
  Crew crew;
  auto state = crew.start("receiver", {}, accept);
  if (state) state = crew.start("sender", {}, dial);
  return state ? crew.wait(kCase) : state;
}

}  // namespace

Result<double> measure_tcp_stream(const Machines& machines, std::size_t size, std::uint64_t count) {
  const Shared<Tally> tally;
  const auto send = [&](PlainConnection& end) {
    for (std::uint64_t i = 0; i < count; ++i) end.send();
  };
  const auto receive = [&](PlainConnection& end) {
    for (; tally->count < count; tally->hit()) end.receive();
    tally->end();
  };
  if (auto ran = run_plain_ends(machines, size, send, receive); !ran) return fail(ran.error());
  return rate_of(&*tally, 1);
}

Result<double> measure_tcp_round_trip(const Machines& machines, std::size_t size,
                                      std::uint64_t count) {
  const Shared<double> median_us;
  const auto ask = [&](PlainConnection& end) {
    std::vector<double> spent_us;
    while (spent_us.size() < count) {
      const auto began = now_ns();
      end.send();
      end.receive();
      spent_us.push_back(elapsed(began) * 1e6);
    }
    *median_us = median(std::move(spent_us));
  };
  const auto answer = [&](PlainConnection& end) {
    for (std::uint64_t i = 0; i < count; ++i) {
      end.receive();
      end.send();
    }
  };
  if (auto ran = run_plain_ends(machines, size, ask, answer); !ran) return fail(ran.error());
  return *median_us;
}

}  // namespace headrace::bench
