// The lives of a Peer in one node: the first, and one more after each failed write.
#include <sched.h>
#include <sodium.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "core/base/backoff.h"
#include "core/context/remembered_peers.h"
#include "core/job/owner/job_owner.h"
#include "core/store/backup_mark.h"
#include "core/job_store/numbering.h"
#include "core/job_store/upgrade.h"
#include "headrace/limits/jobs.h"
#include "nodes/runtime/loop.h"
#include "nodes/shared_memory/memory_limit.h"
#include "nodes/storage/incarnation.h"
#include "nodes/storage/local_storage.h"
#include "nodes/storage/place.h"
#include "nodes/threads/clock.h"
#include "nodes/zones/zones.h"

namespace headrace::runtime {

namespace {

constexpr Backoff kOpenAgain{Millis{100}, Millis{10'000}};
// Covers the answers to a second beacon, since the first may be lost or answered by nobody.
constexpr Millis kDiscovery{2'000};

unsigned usable_cores() {
  cpu_set_t cores;
  if (::sched_getaffinity(0, sizeof cores, &cores) == 0) return static_cast<unsigned>(CPU_COUNT(&cores));
  return std::max(std::thread::hardware_concurrency(), 1U);
}

// How many succeeded jobs fit into their share of the memory. A higher count in the options wins.
std::uint64_t retained_results(const NodeOptions& options) {
  const auto machine = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES) * ::sysconf(_SC_PAGESIZE));
  const auto memory = std::min(machine, cgroup_memory_limit().value_or(UINT64_MAX));
  const auto share = std::min<std::uint64_t>(memory / limits::kMemoryPerResult, limits::kRetainedResults);
  return options.keep_results_count == UINT64_MAX ? share : std::max(share, options.keep_results_count);
}

// The size of a node's store and replica. Measuring visits every file, so a result is kept a while.
class StoreSize final {
 public:
  explicit StoreSize(std::filesystem::path data) : data_(std::move(data)) {}

  std::uint64_t bytes() {
    const auto now = std::chrono::steady_clock::now();
    if (now >= valid_until_) {
      bytes_ = size_of_files(data_ / "db") + size_of_files(data_ / "replica" / "db");
      valid_until_ = now + std::chrono::minutes{1};
    }
    return bytes_;
  }

 private:
  std::filesystem::path data_;
  std::uint64_t bytes_ = 0;
  std::chrono::steady_clock::time_point valid_until_{};
};

}  // namespace

Result<std::unique_ptr<Storage>> open_storage(const Setup& setup) {
  if (setup.internal.set) return setup.internal.set->access->open_storage();
  return LocalStorage::open(setup.options.data, setup.internal.store);
}

std::uint64_t new_seed() {
  std::uint64_t seed = 0;
  randombytes_buf(&seed, sizeof seed);
  return seed;
}

DiscoveryOptions discovery_options(const LoopParts& parts) {
  const auto& setup = parts.setup;
  const auto& bound = parts.transport.control_endpoint();
  DiscoveryOptions options;
  options.self.cluster = setup.cluster;
  options.self.node = setup.identity.id;
  options.self.key = setup.identity.key_bytes();
  if (bound.is_numeric() && !bound.is_wildcard()) options.self.host = bound.host;
  options.self.port = bound.port;
  options.beacon_port = setup.beacon_port;
  if (setup.options.lan) {
    options.reach = transport::BeaconReach::kLan;
  } else {
    options.self.user = ::geteuid();
    const auto& security = setup.protection.security;
    options.how_to_join =
        security.credential ? "; to join that node, start this node with lan=True (commands: --lan)" : security.how_to_join;
  }
  return options;
}

DiscoveryHooks Loop::discovery_hooks() {
  return {[this](const NodeId& node, const transport::Endpoint& at) {
            if (links_ && node != parts_.setup.identity.id) links_->addresses().on_beacon(node, at.host, now_.mono);
            if (peer_) peer_->on_heard_of(now_, node, at.text());
          },
          [this](const NodeId& node) {
            if (peer_) peer_->on_refused(now_, node);
          },
          parts_.note,
          [this](const transport::Endpoint& at) { parts_.transport.look_at_other_cluster(at); },
          [this] {
            return !peer_ || std::ranges::any_of(peer_->members(now_), [this](const Member& one) {
              return one.has_store && one.id != parts_.setup.identity.id;
            });
          },
          // While the store is being reopened, the node meets nobody.
          [this] { return peer_ ? peer_->installation().standing() : wire::Standing{.is_apart = true}; },
          [this](const NodeId& node, const wire::Standing& standing) {
            return !peer_ || peer_->installation().may_greet(node, standing);
          }};
}

PeerConfig Loop::peer_config(Incarnation incarnation) {
  const auto& setup = parts_.setup;
  PeerConfig config;
  config.id = setup.identity.id;
  config.incarnation = incarnation;
  config.seed = new_seed();
  config.name = setup.options.name;
  config.cluster = setup.options.cluster;
  config.control_endpoint = network_.place().control_endpoint;
  config.data_endpoint = network_.place().data_endpoint;
  config.hosts = network_.place().hosts;
  config.loopback = network_.place().loopback;
  config.tags = setup.options.tags;
  config.seeds = setup.options.join;
  config.owner = setup.options.owner;
  config.has_store = storage_ != nullptr;
  if (setup.options.leaf) config.leaf_key = setup.identity.key_bytes();
  config.jobs.retention.succeeded_age = setup.options.keep_results;
  config.jobs.retention.succeeded_count = setup.options.keep_results_count;
  config.jobs.retention.other_age = std::max(config.jobs.retention.other_age, setup.options.keep_results);
  config.cores = usable_cores();
  config.parallel = setup.options.parallel;
  if (setup.internal.supervisor) config.supervision = setup.internal.supervisor->connected_rules(setup.identity.id);
  if (storage_) {
    config.disk_bytes = setup.internal.store.space(setup.options.data).value_or(DiskSpace{}).total;
    config.jobs.retention.all_succeeded_count = retained_results(setup.options);
    if (config.disk_bytes > 0) config.jobs.retention.all_succeeded_bytes = config.disk_bytes / 100 * limits::kResultsDiskPercent;
    config.place = place_of_store(setup.options.data);
    config.disk = [&store = setup.internal.store, data = setup.options.data,
                   size = StoreSize(setup.options.data)]() mutable {
      const auto space = store.space(data).value_or(DiskSpace{});
      const auto reserve = std::min(store.reserve, space.total / 10);
      call::NodeReport::Disk disk{space.total, space.free, reserve + reserve / 4 + store.ballast};
      if (space.has_few_inodes()) {
        disk.inodes = space.inodes;
        disk.free_inodes = space.free_inodes;
      }
      if (disk.inodes > 0 || disk.free < std::max(disk.needed, nearly_full_below(disk.total))) {
        disk.directory = data.native();
        disk.store = size.bytes();
      }
      return disk;
    };
    config.last_backup = [mark = BackupMark(setup.options.data)]() mutable { return mark.time(); };
  }
  if (setup.beacon_port != 0) config.discovery = kDiscovery;
  config.find_zone = find_zone;
  config.declared = declared_;
  config.moved = setup.options.moved;
  config.reopened = era_ > 1;
  config.daemon = setup.internal.service.serve != nullptr;
  config.is_service = setup.internal.is_service;
  if (setup.keeps_installations_apart) config.open_endpoint = default_endpoint().text();
  config.other_metrics = [this](MetricList& out) { metrics(out); };
  config.other_progress = [this](call::ProgressReport& report) { parts_.board.report_progress(report); };
  const auto& security = setup.protection.security;
  config.security = security.mode;
  if (security.credential) {
    config.credential = security.credential->certificate.name;
    config.credential_key = security.credential->certificate.key;
  }
  config.revocations = setup.protection.revocations;
  config.save_revocations = [this] { return revocations_.save(); };
  config.listen_host = setup.listen.host;
  config.version = kLibraryVersion;
  config.lan = setup.options.lan;
  config.admitted_users = security.admitted_users;
  config.replicas = hosting_.get();
  config.hosted = hosted_;
  if (const auto& set = setup.internal.set) {
    config.is_replica_set = true;
    config.replicas = set->probes.get();
    config.place = set->place;
    config.remembered = set->members;
    config.jobs.early_dispatch = false;
  }
  return config;
}

Storage::Reports Loop::reports() {
  const auto era = era_;
  return {[this, era](CommitReport report) {
            inbox_.push(Committed{era, std::move(report)});
          },
          [this, era](std::vector<Continuation> done) {
            inbox_.push(ReadDone{era, std::move(done)});
          },
          [this, era](Error error) {
            inbox_.push(StoreFailed{era, std::move(error)});
          }};
}

// On storage_, if the node keeps anything.
std::uint64_t Loop::unfinished_jobs() const { return peer_->owner()->counts().unfinished; }

Result<void> Loop::begin_life(Incarnation incarnation) {
  ++era_;
  auto config = peer_config(incarnation);
  std::unique_ptr<Snapshot> snapshot;
  if (storage_) {
    if (auto moved = job::upgrade(storage_->store(), config.id, now_, parts_.note); !moved) return moved;
    Random random(new_seed());
    if (auto done = job::renumber_if_moved(storage_->store(), config.place, config.moved, random); !done) return done;
    now_ = now();
    auto taken = storage_->store().snapshot();
    if (!taken) return fail(taken.error());
    snapshot = std::move(*taken);
    if (!config.is_replica_set) config.remembered = RememberedPeers::read(*snapshot, config).endpoints_to_dial(config);
  }
  const auto& setup = parts_.setup;
  if (snapshot && era_ == 1 && setup.internal.service.load) {
    setup.internal.service.load(*snapshot, [this](WriteBatch rows) {
      post([rows = std::move(rows)](Loop& loop) {
        // No call asked for them, so nobody is answered.
        if (loop.peer_) loop.peer_->served(0, Bytes{}, rows);
      });
    });
  }
  links_.emplace(parts_.transport,
                 Links::Self{setup.cluster, setup.identity.id, incarnation, network_.place().loopback,
                             setup.options.leaf});
  const wire::FrameHead to_self{.cluster = setup.cluster,
                                .sender = setup.identity.id,
                                .sender_incarnation = incarnation,
                                .receiver = setup.identity.id,
                                .receiver_incarnation = incarnation};
  for (auto& mail : own_mail_) mail.emplace(to_self);
  submitted_ = through_ = 0;
  peer_ = std::make_unique<Peer>(std::move(config), parts_.plane);
  if (auto opened = peer_->open(now_, snapshot.get()); !opened) return opened;
  if (storage_) {
    if (auto started = storage_->start(reports()); !started) return started;
  }
  jobs_.runs().bind(now_, *peer_, era_);
  events_.bind(era_);
  members_.on_changed();
  return {};
}

// Whoever waits learns that nobody knows what became of it, and everything that the Peer began is
// void.
void Loop::end_life(const Error& why) {
  life_ends_.reset();
  down_ = Error{Code::kStore, why.message};
  calls_.end(peer_ ? peer_->abandon(why) : std::vector<AnswerCall>{}, why);
  jobs_.runs().stop_all(StopReason::kLost);
  revocations_.apply(gone_clients_);  // The Peer may have learned of one in its last turn.
  waiting_reads_.clear();
  events_.unbind();
  peer_.reset();
  // A revoked node may have passed its own revocation on, and those frames must still leave.
  if (!revocations_.own_revocation()) links_.reset();
  storage_.reset();
  ++era_;
}

// What the disk holds after a failed write is unknown, and LevelDB may go on acknowledging what is
// lost: the only way on is that of a crash. The Peer ends, the store is closed and opened anew, and
// a new Peer with a new incarnation takes up what is there, with the consumers and registrations of
// before. While the store does not open, calls fail with the reason and it is tried again, at
// growing distances. A node whose credential has been revoked gets no new Peer.
void Loop::live_on() {
  if (const auto revoked = revocations_.own_revocation()) {
    end_life(*revoked);
    down_ = *revoked;
    open_again_at_ = kNever;
    again_ = true;
    discovery_.stop();
    if (!parts_.board.set_revoked(*revoked)) return;
    parts_.note(LogCode::error("security.own_credential_revoked"), revoked->message);
    return parts_.on_revoked();
  }
  if (life_ends_) {
    parts_.note(LogCode::warning("node.restarting"), life_ends_->message);
    end_life(Error(*life_ends_));
    open_again_pause_ = Millis{0};
    life_ended_ = now_.mono;
  }
  // owners take a new life for proof that nothing of the last runs
  if (jobs_.runs().in_grace(now_.mono - life_ended_)) {
    open_again_at_ = now_.mono + Millis{10};
    return;
  }
  if (auto opened = open_again(); opened) {
    open_again_at_ = kNever;
    again_ = true;
    return;
  } else {
    end_life(opened.error());
  }
  open_again_pause_ = kOpenAgain.after(open_again_pause_);
  open_again_at_ = now_.mono + open_again_pause_;
  parts_.note(LogCode::warning("store.reopen_failed"),
              down_.message + "; trying again in " + std::to_string(open_again_pause_.count()) +
              " ms");
}

Result<void> Loop::open_again() {
  const auto& setup = parts_.setup;
  Result<Incarnation> incarnation = begin_incarnation(now_.wall, above_);
  if (setup.keeps()) {
    if (!setup.internal.set) {
      if (auto own = check_own_directory(setup.options.data, setup.identity); !own) return own;
    }
    auto storage = open_storage(setup);
    if (!storage) return fail(storage.error());
    storage_ = std::move(*storage);
    incarnation = begin_incarnation(storage_->store(), now_.wall, above_);
    if (!incarnation) return fail(incarnation.error());
  }
  above_ = std::max(above_, *incarnation);
  parts_.plane.restart(*incarnation);
  return begin_life(*incarnation);
}

}  // namespace headrace::runtime
