#include "nodes/runtime/discovery.h"

#include <algorithm>
#include <utility>

#include "transport/endpoint.h"

namespace headrace::runtime {

namespace {

// Each second at first, since a datagram may be lost and others may just be starting; then only for
// those whom a partition kept apart.
constexpr unsigned kFirst = 4;
constexpr Millis kFirstEvery{1'000};
constexpr Millis kEvery{5'000};
// Of each member, so that all beacons of a cluster together are some twenty a second.
constexpr Millis kEveryForEach{50};
constexpr Millis kLookEvery{5'000};
constexpr Millis kReopenBeacon{5'000};

// Datagrams taken a second, and at once; what is beyond is the kernel's to drop.
constexpr double kTaken = 200;
constexpr Millis kDeafFor{100};
// Among many there is always somebody who speaks. What came is then heard together, after a pause
// for each other member, so that it does not wake every node each time. A newcomer is answered by
// those whose pause ends first.
constexpr Millis kPauseForEach{10};
constexpr Millis kPauseMost{500};
constexpr std::size_t kOtherClusters = 16;
constexpr std::size_t kIgnoredStores = 64;
// A store that is just joining through a seed has become a member by then.
constexpr Millis kReportIgnoredAfter{3'000};

}  // namespace

Discovery::Discovery(DiscoveryOptions options, DiscoveryHooks hooks, std::uint64_t seed)
    : options_(std::move(options)), hooks_(std::move(hooks)), random_(seed) {}

void Discovery::start(MonoTime now) {
  if (options_.beacon_port == 0) return;
  tokens_ = kTaken;
  filled_ = now;
  look_at_ = now + kLookEvery;
  say_at_ = now;
}

void Discovery::stop() {
  beacons_.clear();
  ignored_.clear();
  say_at_ = look_at_ = kNever;
}

void Discovery::open_beacon(MonoTime now) {
  auto opened = transport::Beacon::open(options_.beacon_port, options_.reach);
  if (opened) {
    beacons_.push_back(std::move(*opened));
    if (options_.reach != transport::BeaconReach::kLan) return;
    // For machines without IPv4. Where there is no IPv6, nobody is missed.
    auto second = transport::Beacon::open(options_.beacon_port, transport::BeaconReach::kLanByIpv6);
    if (second) beacons_.push_back(std::move(*second));
    return;
  }
  say_at_ = now + kReopenBeacon;
  if (!std::exchange(noted_, true))
    hooks_.note(LogCode::warning("network.beacon_failed"), opened.error().message);
}

void Discovery::say(MonoTime now, std::size_t live) {
  if (beacons_.empty()) open_beacon(now);
  if (beacons_.empty()) return;
  Bytes packet;
  auto self = options_.self;
  if (hooks_.standing) self.standing = hooks_.standing();
  encode(packet, self);
  for (auto& beacon : beacons_) beacon.send(packet);
  const Nanos base = ++said_ < kFirst ? kFirstEvery : kEvery;
  const Nanos every = std::max<Nanos>(base, kEveryForEach * live);
  // A quarter either way, so that nodes do not speak in step.
  say_at_ = now + every + Nanos{random_.between(-every.count() / 4, every.count() / 4)};
}

void Discovery::listen(MonoTime now, std::size_t live) {
  const std::chrono::duration<double> passed = now - filled_;
  filled_ = now;
  tokens_ = std::min(kTaken, tokens_ + passed.count() * kTaken);
  deaf_until_.reset();
  const auto pause =
      std::min<Millis>(kPauseForEach * (std::max<std::size_t>(live, 1) - 1), kPauseMost);
  for (auto& beacon : beacons_) {
    while (tokens_ >= 1) {
      const auto datagram = beacon.take();
      if (!datagram) break;
      tokens_ -= 1;
      take(*datagram, beacon);
      if (pause > Millis{0}) deaf_until_ = now + pause;
    }
    const auto stranger = beacon.take_stranger();
    const auto packet = stranger ? wire::decode_beacon(stranger->bytes) : std::nullopt;
    if (packet && packet->cluster == options_.self.cluster &&
        options_.reach == transport::BeaconReach::kLoopback)
      on_lan_ = {stranger->source, packet->port};
  }
  if (tokens_ < 1) deaf_until_ = now + kDeafFor;
}

void Discovery::take(const transport::Beacon::Datagram& datagram, const transport::Beacon& beacon) {
  const auto packet = wire::decode_beacon(datagram.bytes);
  if (!packet) {
    ++stats_.malformed;
    return;
  }
  const auto& self = options_.self;
  // What a user runs here is not for the programs of others, unless somebody names it.
  const bool foreign = packet->user && self.user && packet->user != self.user;
  const transport::Endpoint at{packet->host.empty() ? datagram.source : packet->host, packet->port};
  // No name to be looked up for a stranger, and no loopback address from another machine.
  const bool loopback = options_.reach == transport::BeaconReach::kLoopback;
  const bool may_dial = at.is_numeric() && !at.is_wildcard() && at.is_loopback() == loopback;
  if (packet->cluster != self.cluster || foreign) {
    ++stats_.others;
    const bool has_room = other_clusters_.size() < kOtherClusters;
    if (hooks_.other_cluster && !foreign && may_dial && has_room && other_clusters_.insert(packet->cluster).second)
      hooks_.other_cluster(at);
    if (foreign && may_dial && packet->cluster == self.cluster) of_other_user_ = at;
    return;
  }
  const auto is_source = [&](const auto& one) { return one.host == datagram.source; };
  const auto& here = beacon.reached();
  const bool from_here = packet->host.empty() ? std::any_of(here.begin(), here.end(), is_source)
                                              : packet->host == self.host;
  if (packet->node == self.node && packet->port == self.port && from_here) return;  // its own
  if (!may_dial) {
    ++stats_.malformed;
    return;
  }
  if (hooks_.may_greet && !hooks_.may_greet(packet->node, packet->standing)) return ignore(*packet, at);
  ++stats_.heard;
  hooks_.heard(packet->node, at);
}

void Discovery::ignore(const wire::BeaconPacket& packet, const transport::Endpoint& at) {
  ++stats_.others;
  if (!packet.standing.has_store || ignored_.size() == kIgnoredStores) return;
  const IgnoredStore store{at, packet.standing, filled_ + kReportIgnoredAfter};
  // The other store may be new, and then learns of this store at once.
  if (hooks_.standing().has_store && ignored_.emplace(packet.node, store).second) say_at_ = filled_;
}

void Discovery::report_ignored(MonoTime now) {
  for (auto& [id, store] : ignored_) {
    if (store.report_at > now) continue;
    store.report_at = kNever;
    if (hooks_.may_greet(id, store.standing)) continue;
    hooks_.note(LogCode::warning("member.store_ignored"),
                "ignoring the store at " + store.at.text() +
                    ", which belongs to another installation; to share jobs and events with that "
                    "store, start this store with --join " + store.at.text() + " (Python: join=)");
  }
}

// The nodes of this machine have answered the first beacons by now.
void Discovery::warn_if_alone() {
  if (!on_lan_ || said_ < kFirst) return;
  const auto node = *std::exchange(on_lan_, std::nullopt);
  if (has_warned_of_lan_ || !hooks_.has_met_store || hooks_.has_met_store()) return;
  has_warned_of_lan_ = true;
  hooks_.note(LogCode::warning("network.alone_on_loopback"),
              "this node listens only on loopback, so it does not meet the node with the same "
              "cluster name at " +
                  node.text() + options_.how_to_join);
}

void Discovery::warn_of_other_user(std::size_t live) {
  if (!of_other_user_ || said_ < kFirst) return;
  const auto node = std::exchange(of_other_user_, std::nullopt)->text();
  if (live > 1 || std::exchange(has_warned_of_user_, true)) return;
  hooks_.note(LogCode::warning("network.alone_beside_other_user"),
              "this node is alone, and does not meet the node at " + node +
                  ", which belongs to another user; to exchange events with that node, pass --join " +
                  node + ", and --allow-user to both nodes (Python: join= and allow_users=)");
}

void Discovery::ended(const NodeId& node, const transport::Endpoint& endpoint, MonoTime now) {
  knocker_.knock(node, endpoint, now);
}

void Discovery::tick(MonoTime now, std::size_t live) {
  if (knocker_.fd() >= 0) {
    for (const auto& knock : knocker_.tick(now)) {
      if (knock.answer == transport::Knocker::Answer::kRefused) hooks_.refused(knock.node);
    }
  }
  if (!beacons_.empty() && look_at_ <= now) {
    look_at_ = now + kLookEvery;
    for (auto& beacon : beacons_) beacon.look_around();
  }
  if (say_at_ <= now) say(now, live);
  const bool listens = deaf_until_ ? now >= *deaf_until_ : std::exchange(ready_, false);
  if (!beacons_.empty() && listens) listen(now, live);
  warn_if_alone();
  warn_of_other_user(live);
  report_ignored(now);
}

MonoTime Discovery::next() const {
  auto next = std::min({knocker_.next(), say_at_, beacons_.empty() ? kNever : look_at_});
  if (!beacons_.empty() && deaf_until_) next = std::min(next, *deaf_until_);
  for (const auto& [id, store] : ignored_) next = std::min(next, store.report_at);
  return next;
}

std::array<int, 3> Discovery::fds() const {
  std::array<int, 3> fds{knocker_.fd(), -1, -1};
  if (deaf_until_) return fds;
  for (std::size_t i = 0; i < beacons_.size(); ++i) fds[i + 1] = beacons_[i].fd();
  return fds;
}

void Discovery::metrics(MetricList& out) const {
  out.counter("headrace_beacons_received_total", stats_.heard,
              "Beacons received from other nodes of this cluster.");
  out.counter("headrace_beacons_ignored_total", stats_.others,
              "Beacons of other clusters, users or installations.");
  out.counter("headrace_beacons_malformed_total", stats_.malformed,
              "Datagrams on the beacon port that were not valid beacons.");
  transport::BeaconStats{}.metrics(out);  // A node without a beacon reports zeros.
  for (const auto& beacon : beacons_) beacon.stats().metrics(out);
}

}  // namespace headrace::runtime
