#include "tools/bench/cluster/forgetful_nat.h"

#include <netinet/in.h>

#include <filesystem>
#include <vector>

#include "tools/bench/meeting.h"
#include "tools/bench/must.h"
#include "transport/system/interfaces.h"
#include "transport/system/tcp.h"

namespace headrace::bench {

void ForgetfulNat::serve(End end) {
  constexpr int kUnreachedTtl = 255;  // The socket discards packets with a lower TTL.
  const bool is_leaf = end == End::kLeaf;
  if (is_leaf) ++leaf_processes_;
  must(await_that([&] { return turn_ == end; }, kCase, "the NAT to forget", Millis{20}));
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
    const int fd = std::stoi(entry.path().filename());
    const auto port = transport::socket_end(fd, is_leaf ? ::getsockname : ::getpeername).port;
    if (port == 0 || !(is_leaf || is_leaf_port_.at(port))) continue;
    if (::setsockopt(fd, IPPROTO_IP, IP_MINTTL, &kUnreachedTtl, sizeof(int)) != 0) continue;
    is_leaf_port_.at(port) = true;
    if (!is_leaf) ++lost_at_store_;
    // A new connection from the same port would meet the store's old socket, and be discarded too.
    static std::vector<Result<transport::Descriptor>> reserved_ports;
    transport::Endpoint same_port{"127.0.0.2", port};
    if (is_leaf) reserved_ports.push_back(transport::tcp_listen(same_port));
  }
  if (is_leaf) --leaf_processes_;
}

void ForgetfulNat::forget(std::uint64_t leaves) {
  turn_ = End::kLeaf;
  must_reach("the leaves to lose their connections", [&] { return leaf_processes_ == 0; });
  turn_ = End::kStore;
  must_reach("the store to lose its connections", [&] { return lost_at_store_ >= 2 * leaves; });
}

}  // namespace headrace::bench
