// One persistent HTTP connection to a gateway. The load generator shares the processors with the
// gateway, so this client reads only the answers that the gateway writes, and does little else.
//
// One thread uses a link. All functions block, and throw on a failure or a status other than 200.
#pragma once

#include <string>
#include <string_view>

#include "transport/system/tcp.h"

namespace headrace::bench {

struct GatewayAccess {
  std::uint16_t port = 0;  // On loopback.
  std::string secret{};
};

class HttpLink final {
 public:
  explicit HttpLink(const GatewayAccess& access);

  // Returns the body of the answer, which is empty if the answer is a stream.
  std::string post(std::string_view path, std::string_view body);
  // Returns all whole lines of the stream that have arrived, and at least one line.
  std::string read_lines();

 private:
  void receive();
  std::string take(std::size_t bytes);
  std::string take_through(std::string_view end);

  transport::Descriptor socket_;
  std::string headers_;
  std::string received_;
};

}  // namespace headrace::bench
