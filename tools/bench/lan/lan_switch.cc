#include "tools/bench/lan/lan_switch.h"

#include <netinet/in.h>
#include <poll.h>
#include <sched.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <system_error>
#include <utility>

#include "tools/bench/process.h"

namespace headrace::bench {
namespace {

// With IFF_VNET_HDR, a virtio_net_hdr precedes each packet. Its header file is not valid C++.
constexpr std::size_t kOffloadHeaderBytes = 10;
constexpr std::size_t kOffloadSegmentSizeAt = 4;
constexpr std::size_t kLeastIpHeaderBytes = 20;
constexpr std::size_t kLeastTcpHeaderBytes = 20;
// The preamble, the header and the checksum of a frame, and the gap before the next frame.
constexpr std::size_t kEthernetFramingBytes = 38;
// The windows of TCP keep the queues far below this limit.
constexpr std::size_t kMostSwitchedBytes = std::size_t{1} << 30;
constexpr int kSwitchReadsInARow = 16;

struct SwitchedPacket {
  std::vector<unsigned char> bytes{};
  std::size_t from = 0;
  std::size_t to = 0;
  std::size_t data_bytes = 0;  // Of TCP.
  std::int64_t wire_ns = 0;    // How long the packet occupies a port.
  bool has_turn = false;       // The receiver's port has reserved that time.
};

class LanSwitch final {
 public:
  LanSwitch(const LinkShape& shape, const std::vector<transport::Descriptor>& devices,
            SwitchCounters& counters)
      : shape_(shape), counters_(counters) {
    for (const auto& device : devices) ports_.push_back({device.get(), POLLIN, 0});
  }

  Result<void> run() {
    while (queued_bytes_ < kMostSwitchedBytes) {
      if (!wait()) return failure("wait for packets");
      for (std::size_t port = 0; port < ports_.size(); ++port) {
        if (ports_[port].revents != 0 && !receive(port)) return failure("read a packet");
      }
      if (!deliver_due()) return failure("deliver a packet");
    }
    return fail(Code::kInternal, "more than 1 GiB of packets is waiting");
  }

 private:
  static Result<void> failure(const std::string& what) {
    return fail(Code::kInternal, "cannot " + what + ": " + std::generic_category().message(errno));
  }

  bool wait() {
    timespec left{};
    if (!queue_.empty()) {
      const auto ns = std::max<std::int64_t>(queue_.begin()->first - now_ns(), 0);
      left = {ns / 1'000'000'000, ns % 1'000'000'000};
    }
    return ::ppoll(ports_.data(), ports_.size(), queue_.empty() ? nullptr : &left, nullptr) >= 0 ||
           errno == EINTR;
  }

  bool receive(std::size_t port) {
    for (int reads = 0; reads < kSwitchReadsInARow; ++reads) {
      const auto size = ::read(ports_[port].fd, buffer_.data(), buffer_.size());
      if (size < 0) return errno == EAGAIN;
      auto packet = parse(std::span(buffer_).first(static_cast<std::size_t>(size)));
      if (!packet) continue;
      packet->from = port;
      std::int64_t& sent_ns = sending_until_ns_.at(port);
      sent_ns = std::max(sent_ns, now_ns()) + packet->wire_ns;
      queued_bytes_ += packet->bytes.size();
      queue_.emplace(sent_ns + static_cast<std::int64_t>(shape_.round_trip_us) * 500,
                     std::move(*packet));
    }
    return true;
  }

  // Returns nothing unless this is an IPv4 packet for one of the machines.
  std::optional<SwitchedPacket> parse(std::span<const unsigned char> bytes) const {
    if (bytes.size() < kOffloadHeaderBytes + kLeastIpHeaderBytes) return std::nullopt;
    const auto ip = bytes.subspan(kOffloadHeaderBytes);
    const std::size_t host = ip[19];
    if (ip[0] >> 4 != 4 || host == 0 || host > ports_.size()) return std::nullopt;
    std::size_t headers = ip.size();
    if (const std::size_t tcp = std::size_t{4} * (ip[0] & 15U);
        ip[9] == IPPROTO_TCP && tcp + kLeastTcpHeaderBytes <= ip.size()) {
      headers = std::min(tcp + std::size_t{4} * (ip[tcp + 12] / 16U), ip.size());
    }
    const std::size_t data = ip.size() - headers;
    std::uint16_t segment = 0;
    std::memcpy(&segment, &bytes[kOffloadSegmentSizeAt], sizeof segment);
    const std::size_t frames = segment == 0 ? 1 : (data + segment - 1) / segment;
    const std::size_t bits = 8 * (data + frames * (headers + kEthernetFramingBytes));
    return SwitchedPacket{.bytes = {bytes.begin(), bytes.end()},
                          .to = host - 1,
                          .data_bytes = data,
                          .wire_ns = static_cast<std::int64_t>(bits * 1'000 / shape_.mbit_per_s)};
  }

  bool deliver_due() {
    for (const auto now = now_ns(); !queue_.empty() && queue_.begin()->first <= now;) {
      auto entry = queue_.extract(queue_.begin());
      SwitchedPacket& packet = entry.mapped();
      // Packets from several senders take turns at the receiver's port.
      if (!std::exchange(packet.has_turn, true)) {
        std::int64_t& received_ns = receiving_until_ns_.at(packet.to);
        received_ns = std::max(entry.key(), received_ns + packet.wire_ns);
        entry.key() = received_ns;
        queue_.insert(std::move(entry));
        continue;
      }
      counters_.at(packet.from).sent += packet.data_bytes;
      counters_.at(packet.to).received += packet.data_bytes;
      queued_bytes_ -= packet.bytes.size();
      if (::write(ports_[packet.to].fd, packet.bytes.data(), packet.bytes.size()) < 0) return false;
    }
    return true;
  }

  const LinkShape shape_;
  SwitchCounters& counters_;
  std::vector<pollfd> ports_;
  std::array<std::int64_t, kMostLanMachines> sending_until_ns_{};
  std::array<std::int64_t, kMostLanMachines> receiving_until_ns_{};
  std::multimap<std::int64_t, SwitchedPacket> queue_;  // By the earliest time of arrival.
  std::size_t queued_bytes_ = 0;
  std::vector<unsigned char> buffer_ = std::vector<unsigned char>(kOffloadHeaderBytes + 65'536);
};

}  // namespace

Result<void> run_switch(const LinkShape& shape, const std::vector<transport::Descriptor>& devices,
                        SwitchCounters& counters) {
  // A real switch does not wait for a processor. If real-time priority is refused, a session of its
  // own gives the switch at least a fair share.
  begin_session();
  const sched_param priority{.sched_priority = 1};
  ::sched_setscheduler(0, SCHED_FIFO, &priority);
  ::prctl(PR_SET_TIMERSLACK, 1UL);
  return LanSwitch(shape, devices, counters).run();
}

}  // namespace headrace::bench
