#include "transport/listening/connections.h"

#include <fcntl.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <functional>
#include <set>

#include "core/base/check.h"
#include "headrace/limits/security.h"
#include "transport/sockets.h"
#include "transport/system/file_limit.h"
#include "transport/system/interfaces.h"
#include "transport/system/tcp.h"
#include "transport/system/thread_sanitizer.h"

namespace headrace::transport {
namespace {

// Before ZAP has answered, a ROUTER sends only ZMTP's greeting and, with CURVE, the WELCOME
// command. The READY command that follows is longer than the slack. The ERROR command of a refusal
// is shorter, so a refused connection still counts as a handshake.
constexpr std::uint64_t kGreetingBytes = 64;
constexpr std::uint64_t kWelcomeBytes = 170;
constexpr std::uint64_t kSlackBytes = 16;
// When the whole process is short of descriptors, only so many silent connections stay.
constexpr std::size_t kSilentInShortage = 16;

constexpr Millis kBetweenLooks{4'000};

// Whether the bytes between two checks can be part of one large frame. Such a frame arrives in
// full segments. Smaller segments count from 64 kbit/s on, because some paths allow no larger ones.
bool is_bulk_transfer(const TcpCounts& before, const TcpCounts& after) {
  constexpr std::uint64_t kLeastBytes = std::uint64_t{32} << 10;
  constexpr std::uint64_t kLeastSegmentBytes = 500;
  constexpr std::uint64_t kFullSegmentBytes = 1'000;
  const auto bytes = after.received - before.received;
  const auto per_segment = bytes >= kLeastBytes ? kLeastSegmentBytes : kFullSegmentBytes;
  return bytes > 0 && bytes >= per_segment * (after.segments - before.segments);
}

// Another thread may have closed or reused the descriptor. This function exists to detect that.
// Returns 0 if the descriptor is no socket.
ino_t socket_behind(int fd) {
  struct stat status {};
  const bool is_open = unchecked([&] { return ::fstat(fd, &status); }) == 0;
  return is_open && S_ISSOCK(status.st_mode) ? status.st_ino : 0;
}

// Another thread may close `fd` at any time, which the thread sanitizer's dup3() does not expect.
bool duplicate_into(const Descriptor& slot, int fd) {
  return ::syscall(SYS_dup3, fd, slot.get(), O_CLOEXEC) >= 0;
}

// A socket that is shut down never reopens its receive window. If libzmq then reads all bytes, its
// close() sends no reset either, and a blocked sender would wait for the kernel's timeouts.
void cut_connection(int fd) {
  const auto has_unread_bytes = [fd] {
    int bytes = 0;
    return ::ioctl(fd, FIONREAD, &bytes) == 0 && bytes > 0;
  };
  const bool had_unread_bytes = has_unread_bytes();
  ::shutdown(fd, SHUT_RDWR);
  constexpr linger kResetAtClose{1, 0};
  if (had_unread_bytes || has_unread_bytes())
    ::setsockopt(fd, SOL_SOCKET, SO_LINGER, &kResetAtClose, sizeof kResetAtClose);
}

}  // namespace

Connections::Connections(bool secure, std::vector<uid_t> admitted_users)
    : secure_(secure),
      admitted_users_(std::move(admitted_users)),
      placeholder_(::eventfd(0, EFD_CLOEXEC)),
      slot_(::fcntl(placeholder_.get(), F_DUPFD_CLOEXEC, 0)) {
  HEADRACE_CHECK(slot_.get() >= 0);
}

std::size_t Connections::limit() { return std::min(limits::kConnections, file_limit() / 2); }

bool Connections::accepted(wire::Lane lane, int fd, std::uint16_t port, MonoTime now) {
  Connection connection{fd, socket_behind(fd), now, now};
  // libzmq may have closed the connection since, and the descriptor may mean something else now.
  if (connection.socket == 0 || socket_end(fd, ::getsockname).port != port ||
      socket_end(fd, ::getpeername).host.empty())
    return true;
  if (!secure_) connection.dialler = dialler_of(fd);
  const auto other_user = other_user_of(connection.dialler);
  connection.refused = other_user && !is_admitted(*other_user, admitted_users_);
  const bool shortage = connection.dialler.kind == Dialler::Kind::kShortage;
  const MutexLock lock(mutex_);
  if (shortage || connection.dialler.kind == Dialler::Kind::kGone) shut(connection);
  connection.number = connection.used = ++uses_;
  table(lane).insert_or_assign(fd, connection);
  unauthenticated_.push_back({lane, fd, connection.number});
  check_bytes_at_ = std::min(check_bytes_at_, now + kBetweenByteChecks);
  newest_fd_ = static_cast<std::size_t>(fd);
  return !shortage;
}

std::optional<RoutingId> Connections::ended(wire::Lane lane, int fd) {
  const MutexLock lock(mutex_);
  const auto entry = table(lane).extract(fd);
  return entry ? entry.mapped().from : std::nullopt;
}

bool Connections::is_answered(Connection& connection) const {
  return connection.answered || is_answered(connection, tcp_counts(connection.fd));
}

bool Connections::is_answered(Connection& connection, const TcpCounts& counts) const {
  const auto before_answer = kGreetingBytes + (secure_ ? kWelcomeBytes : 0) + kSlackBytes;
  if (counts.acknowledged > before_answer) connection.answered = true;
  return connection.answered;
}

// Unread bytes mean that this node is the slow side. Some kernels report no counts at all.
bool Connections::has_stalled(Connection& connection, const TcpCounts& counts, MonoTime now) {
  const TcpCounts before = std::exchange(connection.handshake, counts);
  if (counts.received != before.received || counts.acknowledged != before.acknowledged)
    connection.advanced_at = now;
  if (counts.acknowledged == 0 || now - connection.advanced_at < time_to_reply(counts.round_trip))
    return false;
  connection.advanced_at = now;
  int unread = 0;
  unchecked([&] { return ::ioctl(connection.fd, FIONREAD, &unread); });
  return unread == 0;
}

std::size_t Connections::enforce_limits(MonoTime now) {
  const auto files = file_limit();
  const auto most = limit();
  const MutexLock lock(mutex_);
  // The kernel gives the lowest free descriptor, so a high one shows that few are left.
  const bool shortage = newest_fd_ >= files - files / 8;
  // Every handshake and every refused connection is among the unauthenticated ones.
  const auto lowest_limit = std::min(limits::kHandshakes, limits::kRefusedConnections);
  if (!shortage && tables_[0].size() + tables_[1].size() <= most &&
      unauthenticated_.size() <= lowest_limit)
    return 0;
  std::vector<Connection*> open;
  for (auto& lane : tables_) {
    for (auto& [fd, connection] : lane) {
      if (!connection.closing) open.push_back(&connection);
    }
  }
  std::vector<Connection*> surplus;
  // Picks the least recently used of the matching connections, until `keep` of them are left.
  const auto keep_only = [&](std::size_t keep, const auto& matches) {
    const auto others = std::partition(open.begin(), open.end(), matches);
    if (static_cast<std::size_t>(others - open.begin()) <= keep) return;
    const auto kept = others - static_cast<std::ptrdiff_t>(keep);
    std::ranges::nth_element(open.begin(), kept, others, {}, &Connection::used);
    surplus.insert(surplus.end(), open.begin(), kept);
    open.erase(open.begin(), kept);
  };
  // The number of connections that the limit allows besides those that do not match.
  const auto places_for = [&](const auto& matches) {
    const auto others = static_cast<std::size_t>(std::ranges::count_if(open, std::not_fn(matches)));
    return most - std::min(most, others);
  };
  const auto is_silent = [](const Connection* connection) { return !connection->from; };
  const auto is_idle = [now](const Connection* one) { return now - one->used_at >= kIdleAfter; };
  const auto is_unused = [&](const Connection* one) { return is_idle(one) && is_silent(one); };
  const auto is_idle_client = [&](const Connection* one) {
    return is_idle(one) && one->from && one->from->is_client();
  };
  keep_only(limits::kRefusedConnections, [](const Connection* one) { return one->refused; });
  const auto is_handshake = [&](Connection* one) {
    return !one->from && now - one->accepted <= kHandshakeTime && !is_answered(*one);
  };
  // Half of the places keep the oldest handshakes in which the dialler has spoken, so that some
  // finish however many arrive. The others go to the newest, so that strangers cannot hold them.
  // Anybody can finish a plain handshake, so those that have begun need no place.
  std::set<const Connection*> advancing;
  const auto most_advancing = secure_ ? limits::kHandshakes / 2 : limits::kWaitingDiallers;
  for (const Source& source : unauthenticated_) {
    auto* const one = advancing.size() < most_advancing ? find(source) : nullptr;
    if (one == nullptr || one->closing || one->answered) continue;
    if (one->handshake.received > 0 || tcp_counts(one->fd).received > 0) advancing.insert(one);
  }
  keep_only(limits::kHandshakes - (secure_ ? advancing.size() : 0),
            [&](Connection* one) { return !advancing.contains(one) && is_handshake(one); });
  // Closing these two kinds does no harm, because a client dials again when it has a call.
  keep_only(places_for(is_unused), is_unused);
  keep_only(places_for(is_idle_client), is_idle_client);
  // Newcomers get a share, so that a flood of them cannot displace the connections that are in use.
  const auto silent_share = std::max(places_for(is_silent), most / 4);
  keep_only(shortage ? std::min(silent_share, kSilentInShortage) : silent_share, is_silent);
  keep_only(most, [](const Connection*) { return true; });
  for (Connection* connection : surplus) shut(*connection);
  return surplus.size();
}

std::size_t Connections::limit_unauthenticated_bytes(MonoTime now) {
  const MutexLock lock(mutex_);
  if (now < check_bytes_at_) return 0;
  std::vector<std::pair<std::uint64_t, Connection*>> senders;
  std::uint64_t total = 0;
  for (const Source& source : std::exchange(unauthenticated_, {})) {
    auto* const connection = find(source);
    if (connection == nullptr || connection->closing) continue;
    // Both counts come from one moment. A peer's first frame acknowledges the end of the
    // handshake, so the frames of an admitted peer never count.
    const auto counts = tcp_counts(connection->fd);
    // libzmq has closed an older handshake, even if the kernel reports no counts.
    const bool in_handshake = !is_answered(*connection, counts) &&
                              now - connection->accepted <= kHandshakeTime + kReplyTime;
    if (!in_handshake && !connection->refused) continue;
    const bool awaits_zap = !secure_ && counts.received >= kGreetingBytes;
    if (in_handshake && !awaits_zap && has_stalled(*connection, counts, now)) shut(*connection);
    senders.emplace_back(counts.received, connection);
    total += counts.received;
    unauthenticated_.push_back(source);
  }
  check_bytes_at_ = senders.empty() ? kNever : now + kBetweenByteChecks;
  if (total <= limits::kUnauthenticatedBytes) return 0;
  std::ranges::sort(senders, std::greater{});
  std::size_t closed = 0;
  for (; total > limits::kUnauthenticatedBytes; ++closed) {
    total -= senders[closed].first;
    shut(*senders[closed].second);
  }
  return closed;
}

MonoTime Connections::next_byte_check() {
  const MutexLock lock(mutex_);
  return check_bytes_at_;
}

std::size_t Connections::close_stalled(MonoTime now) {
  const MutexLock lock(mutex_);
  if (!secure_ || now < looked_at_ + kBetweenLooks) return 0;
  looked_at_ = now;
  std::size_t closed = 0;
  for (auto& lane : tables_) {
    for (auto& [fd, connection] : lane) {
      if (connection.closing || !is_answered(connection)) continue;
      const auto last = connection.look;
      const auto counts = tcp_counts(fd);
      const bool no_frame = last.used == connection.used;
      connection.look = {connection.used, counts,
                         no_frame && (last.unfinished || counts.received > last.counts.received)};
      if (!no_frame || !last.unfinished || is_bulk_transfer(last.counts, counts)) continue;
      shut(connection);
      ++closed;
    }
  }
  return closed;
}

std::vector<std::pair<int, Dialler>> Connections::unanswered(wire::Lane lane) {
  const MutexLock lock(mutex_);
  std::vector<std::pair<int, Dialler>> waiting;
  for (auto& [fd, connection] : table(lane)) {
    if (!connection.closing && !is_answered(connection))
      waiting.emplace_back(fd, connection.dialler);
  }
  return waiting;
}

bool Connections::has(int fd) {
  const MutexLock lock(mutex_);
  return table(wire::Lane::kControl).contains(fd) || table(wire::Lane::kData).contains(fd);
}

std::optional<RoutingId> Connections::data_peer(int fd) {
  const MutexLock lock(mutex_);
  const Connection* connection = find({wire::Lane::kData, fd, uses_});
  return connection != nullptr ? connection->from : std::nullopt;
}

std::uint64_t Connections::ticket() {
  const MutexLock lock(mutex_);
  return uses_;
}

Connections::Connection* Connections::find(const Source& source) {
  const auto found = table(source.lane).find(source.fd);
  const bool same = found != table(source.lane).end() && found->second.number <= source.ticket;
  return same ? &found->second : nullptr;
}

bool Connections::heard(const Source& source, const RoutingId& from,
                        const trust::Certificate* certificate, MonoTime now) {
  const MutexLock lock(mutex_);
  auto* const found = find(source);
  if (found == nullptr) return false;
  Connection& connection = *found;
  connection.used = ++uses_;
  connection.used_at = now;
  connection.certificate = certificate;
  const bool first = !connection.from;
  if (first || from != RoutingId::nameless()) connection.from = from;
  return first;
}

void Connections::close(const Source& source) {
  const MutexLock lock(mutex_);
  if (auto* const connection = find(source)) shut(*connection);
}

std::vector<RoutingId> Connections::close_keys(const std::vector<trust::Key>& keys) {
  const MutexLock lock(mutex_);
  std::vector<RoutingId> clients;
  for (auto& lane : tables_) {
    for (auto& [fd, connection] : lane) {
      if (connection.certificate == nullptr ||
          std::ranges::find(keys, connection.certificate->key) == keys.end())
        continue;
      shut(connection);
      if (connection.from && connection.from->is_client()) clients.push_back(*connection.from);
    }
  }
  return clients;
}

std::size_t Connections::size() {
  const MutexLock lock(mutex_);
  return tables_[0].size() + tables_[1].size();
}

// Only a duplicate keeps its meaning between the second check and the shutdown. The slot makes sure
// that there is a place for the duplicate. The first check avoids duplicating a file, because
// closing any descriptor of a file releases the process's record locks.
void Connections::shut(Connection& connection) {
  if (std::exchange(connection.closing, true)) return;
  if (socket_behind(connection.fd) != connection.socket) return;
  if (!duplicate_into(slot_, connection.fd)) return;
  if (socket_behind(slot_.get()) == connection.socket) cut_connection(slot_.get());
  duplicate_into(slot_, placeholder_.get());
}

}  // namespace headrace::transport
