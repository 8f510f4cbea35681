// Connections: the incoming connections of a node's two ROUTERs, and their limits.
//
// libzmq accepts every connection and cannot be told to close one. But its monitor reports the
// descriptor of each connection, and each frame names the descriptor over which it came. This class
// shuts such a descriptor down, and libzmq then closes it. Descriptors are reused and reports are
// late, so each entry also remembers which socket the descriptor meant.
//
// Any thread. Nothing blocks. The limits are in headrace/limits/security.h.
#pragma once

#include <sys/types.h>

#include <array>
#include <cstdint>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "core/trust/certificate.h"
#include "core/wire/frame.h"
#include "headrace/time.h"
#include "transport/listening/local_users.h"
#include "transport/routing_id.h"
#include "transport/system/mutex.h"
#include "transport/system/tcp.h"

namespace headrace::transport {

class Connections final {
 public:
  // Takes two descriptors. Like a Waker, it ends the process if there are none.
  // `admitted_users` is Security::admitted_users.
  explicit Connections(bool secure, std::vector<uid_t> admitted_users = {});

  // The most connections that stay open, under the present limit of open files.
  static std::size_t limit();
  // A client that waits for anything sends a frame each second.
  static constexpr Millis kIdleAfter{3'000};

  // Reports of the monitor. `port` is the lane's. accepted() returns false if it has closed the
  // connection for lack of descriptors. ended() returns who was connected.
  bool accepted(wire::Lane lane, int fd, std::uint16_t port, MonoTime now);
  std::optional<RoutingId> ended(wire::Lane lane, int fd);
  // Closes the connections beyond the limits, and returns their number.
  std::size_t enforce_limits(MonoTime now);

  // libzmq has one size limit for the commands of a handshake and for frames, and no limit for the
  // number of a message's parts. So a peer that may do nothing could fill the memory. This method
  // asks the kernel what such peers have sent. Beyond limits::kUnauthenticatedBytes, it closes the
  // connections that have sent most, and returns their number. It does nothing before
  // next_byte_check(), which is kNever while no such peer is connected. It also closes the
  // handshakes whose dialler has not replied in time, without counting them.
  std::size_t limit_unauthenticated_bytes(MonoTime now);
  MonoTime next_byte_check();
  // In this time, libzmq can read a few megabytes beyond the limit.
  static constexpr Millis kBetweenByteChecks{5};

  // CURVE does not protect the length of a frame. After an altered length, libzmq waits for bytes
  // that never come and swallows the later frames. This method closes the secure connections that
  // have received bytes but no frame for several seconds, and returns their number. Call it every
  // few seconds, on the thread that reads the frames.
  std::size_t close_stalled(MonoTime now);

  // The descriptors of a plain lane that may still wait for ZAP's answer, with their diallers.
  std::vector<std::pair<int, Dialler>> unanswered(wire::Lane lane);

  // The connection over which a frame came. A frame can be read after its connection has ended and
  // another has taken the descriptor. So each ZAP answer carries the current ticket(), which is
  // lower than the number of every later connection.
  struct Source {
    wire::Lane lane = wire::Lane::kControl;
    int fd = -1;
    std::uint64_t ticket = 0;
  };
  std::uint64_t ticket();
  // Records that a frame has arrived. Returns whether the frame is the connection's first.
  bool heard(const Source& source, const RoutingId& from, const trust::Certificate* certificate,
             MonoTime now);
  void close(const Source& source);
  // Closes the connections of these keys, and returns the clients among them.
  std::vector<RoutingId> close_keys(const std::vector<trust::Key>& keys);

  std::size_t size();
  bool has(int fd);
  std::optional<RoutingId> data_peer(int fd);  // Known from its first frame on.

 private:
  struct Look {  // A connection as close_stalled() saw it last.
    std::uint64_t used = 0;
    TcpCounts counts{};
    bool unfinished = false;  // Bytes had come, but no frame.
  };
  struct Connection {
    int fd = -1;
    ino_t socket = 0;
    MonoTime accepted{};
    MonoTime used_at{};  // At the accept or at the latest frame.
    Dialler dialler{};
    std::uint64_t number = 0;  // The value of uses_ at the accept.
    std::uint64_t used = 0;    // The value of uses_ at the accept or at the latest frame.
    bool answered = false;     // By ZAP.
    bool refused = false;      // Its user is not admitted.
    bool closing = false;
    std::optional<RoutingId> from{};  // Known from the first frame on.
    const trust::Certificate* certificate = nullptr;
    Look look{};
    TcpCounts handshake{};  // At the last progress of the handshake.
    MonoTime advanced_at{};
  };
  using Table = std::unordered_map<int, Connection>;

  Table& table(wire::Lane lane) HEADRACE_REQUIRES(mutex_) {
    return tables_.at(static_cast<std::size_t>(lane));
  }
  Connection* find(const Source& source) HEADRACE_REQUIRES(mutex_);
  bool is_answered(Connection& connection) const;
  bool is_answered(Connection& connection, const TcpCounts& counts) const;
  static bool has_stalled(Connection& connection, const TcpCounts& counts, MonoTime now);
  void shut(Connection& connection) HEADRACE_REQUIRES(mutex_);

  const bool secure_;
  const std::vector<uid_t> admitted_users_;
  // shut() puts a duplicate into the slot, and afterwards the placeholder again.
  const Descriptor placeholder_;
  const Descriptor slot_;
  Mutex mutex_;
  std::array<Table, 2> tables_ HEADRACE_GUARDED_BY(mutex_);
  std::uint64_t uses_ HEADRACE_GUARDED_BY(mutex_) = 0;
  std::vector<Source> unauthenticated_ HEADRACE_GUARDED_BY(mutex_);
  MonoTime check_bytes_at_ HEADRACE_GUARDED_BY(mutex_) = kNever;
  MonoTime looked_at_ HEADRACE_GUARDED_BY(mutex_){};
  std::size_t newest_fd_ HEADRACE_GUARDED_BY(mutex_) = 0;
};

}  // namespace headrace::transport
