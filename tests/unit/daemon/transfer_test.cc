#include "nodes/daemon/actions/transfer.h"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <catch2/catch.hpp>
#include <chrono>
#include <thread>

using namespace headrace;
using namespace headrace::daemon;

TEST_CASE("a transfer that hangs ends as soon as it is told to stop") {
  // Takes connections, and never answers.
  const int server = ::socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  REQUIRE(::bind(server, reinterpret_cast<sockaddr*>(&address), size) == 0);
  REQUIRE(::listen(server, 1) == 0);
  REQUIRE(::getsockname(server, reinterpret_cast<sockaddr*>(&address), &size) == 0);

  Transfer transfer;
  HttpPost post;
  post.url = "http://127.0.0.1:" + std::to_string(ntohs(address.sin_port)) + "/";
  post.timeout = Millis{60'000};
  std::chrono::steady_clock::duration took{0};
  for (int i = 0; i < 5; ++i) {
    std::stop_source stop;
    Result<void> result;
    Millis pause{0};
    std::thread poster([&] { result = transfer.post(post, stop.get_token(), pause); });
    const int connection = ::accept(server, nullptr, nullptr);
    char first = 0;
    REQUIRE(::recv(connection, &first, 1, 0) == 1);  // it has asked, and waits for an answer
    const auto told = std::chrono::steady_clock::now();
    stop.request_stop();
    poster.join();
    took += std::chrono::steady_clock::now() - told;
    ::close(connection);
    REQUIRE_FALSE(result);
    CHECK(result.error().code == Code::kClosed);
  }
  // By itself libcurl looks once a second.
  CHECK(took < std::chrono::milliseconds(2500));
  ::close(server);
}
