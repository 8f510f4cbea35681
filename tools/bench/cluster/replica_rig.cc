#include "tools/bench/cluster/replica_rig.h"

#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "headrace/client.h"
#include "headrace/replicas.h"
#include "tools/bench/must.h"

namespace headrace::bench {
namespace {

constexpr const char* kRigTopic = "bench.replicas.run";
constexpr std::size_t kRigPayloadBytes = 100;
constexpr Millis kRigLongest = 6 * kCase;

// The nodes would warn of each host that the benchmark kills.
NodeOptions quiet_node_options(std::string name) {
  NodeOptions options;
  options.name = std::move(name);
  options.note = [](const NodeNote&) {};
  return options;
}

}  // namespace

void live_until_killed() {
  for (;;) ::pause();
}

unsigned await_healthy_primary(Node& node) {
  std::string primary;
  const auto is_healthy = [&] {
    const auto sets = node.replicas().list();
    if (!sets || sets->empty() || sets->front().state != "healthy") return false;
    primary = sets->front().primary;
    return true;
  };
  must(await_that(is_healthy, kCase, "a healthy replica set", Millis{100}));
  return static_cast<unsigned>(primary.at(0) - 'a');
}

JobSpec ReplicaRig::job(std::uint64_t number) {
  JobSpec spec;
  spec.topic = kRigTopic;
  spec.payload.resize(kRigPayloadBytes, 'x');
  std::memcpy(spec.payload.data(), &number, sizeof number);
  return spec;
}

Result<void> ReplicaRig::run(const std::filesystem::path& directory, const Lead& lead,
                             const std::function<void(double)>& progress) {
  auto scratch = Scratch::make(directory);
  if (!scratch) return fail(scratch.error());
  scratch_ = std::move(*scratch);
  const Security security(shape_.secure);
  for (unsigned host = 0; host < shape_.hosts; ++host) {
    board_->hosts.at(host).point.security = security;
    board_->hosts.at(host).point.machines = shape_.machines;
    board_->hosts.at(host).wanted = true;
  }
  Result<void> state =
      keep_hosts()
          .and_then([&] { return worker_.start("worker", {}, [&] { return be_worker(); }); })
          .and_then(
              [&] { return producer_.start("producer", {}, [&] { return be_producer(lead); }); });
  const auto has_ended = [&] {
    progress(board_->done);
    if (state) state = keep_hosts();
    const auto goes_on = state.and_then([&] { return worker_.running(); }).and_then([&](bool) {
      return producer_.running();
    });
    if (!goes_on) state = fail(goes_on.error());
    return !goes_on || !*goes_on;
  };
  return await_that(has_ended, kRigLongest, "the benchmark", Millis{50}).and_then([&] {
    return state;
  });
}

Result<void> ReplicaRig::keep_hosts() {
  for (unsigned host = 0; host < shape_.hosts; ++host) {
    auto& shared = board_->hosts.at(host);
    auto& crew = hosts_.at(host);
    if (crew && !shared.wanted) {
      const auto now = now_ns();
      crew.reset();
      shared.point.told = 0;
      shared.killed_ns = now;
    } else if (crew) {
      if (const auto running = crew->running(); !running) return fail(running.error());
    } else if (shared.wanted) {
      const auto role = [this, host] { return be_host(host); };
      if (auto started = crew.emplace().start("host " + host_name(host), {}, role); !started) {
        return started;
      }
    }
  }
  return {};
}

Result<void> ReplicaRig::be_host(unsigned host) const {
  shape_.machines.enter(host);
  if (shape_.hosts_apart) begin_session();
  auto& own = board_->hosts.at(host);
  const bool restarts = own.killed_ns != 0;
  NodeOptions options = quiet_node_options(host_name(host));
  options.data = scratch_->file(host_name(host));
  for (unsigned other = 0; other < (restarts ? shape_.hosts : host); ++other) {
    if (other != host) options.join.push_back(must(board_->hosts.at(other).point.wait()));
  }
  // No other host could announce a new address.
  if (restarts && shape_.hosts == 1) options.listen = own.point.endpoint.data();
  const Node node = must(own.point.open(std::move(options)));
  own.process = ::getpid();
  own.point.endpoint = {};
  own.point.tell(node.endpoint());
  if (shape_.nat != nullptr) shape_.nat->serve(ForgetfulNat::End::kStore);
  live_until_killed();
}

Node ReplicaRig::open_at_hosts(NodeOptions options) const {
  for (unsigned host = 0; host < shape_.hosts; ++host) {
    options.join.push_back(must(board_->hosts.at(host).point.wait()));
  }
  if (shape_.replicas > 0) options.owner = kRigSet;
  return must(board_->hosts[0].point.open(std::move(options)));
}

Node ReplicaRig::join_hosts(const std::string& name) const {
  Node node = open_at_hosts(quiet_node_options(name));
  must(node.wait_ready(kStart));
  return node;
}

Result<void> ReplicaRig::be_worker() const {
  shape_.machines.enter(shape_.hosts + 1);
  must(await(board_->consume, 1, kCase, "the replica set"));
  Node node = join_hosts("worker");
  const auto handler = [this](RunningJob& job) {
    const auto now = now_ns();
    std::uint64_t number = starts_.size();
    if (job.payload().size() == kRigPayloadBytes) {
      std::memcpy(&number, job.payload().data(), sizeof number);
    }
    if (number >= starts_.size()) return JobOutcome::cancel("a payload was changed");
    if (std::int64_t none = 0; !starts_[number].compare_exchange_strong(none, now)) {
      ++board_->repeated;
    } else if (number < shape_.jobs) {
      ++board_->ran;
    }
    return JobOutcome::ok();
  };
  const Consumer consumer = must(node.consume(kRigTopic, handler));
  live_until_killed();
}

Result<void> ReplicaRig::be_producer(const Lead& lead) const {
  shape_.machines.enter(shape_.hosts);
  if (shape_.replicas > 0) {
    std::vector<std::string> names(shape_.replicas);
    for (unsigned host = 0; host < shape_.replicas; ++host) names[host] = host_name(host);
    const MeetingPoint& first = board_->hosts[0].point;
    ClientOptions options{.endpoint = must(first.wait())};
    options.credential = must(first.security.new_credential());
    Client client = must(Client::connect(std::move(options)));
    must_reach("the hosts to meet", [&] {
      const auto is_known = [](const Member& member) { return !member.version.empty(); };
      return std::cmp_greater_equal(std::ranges::count_if(must(client.members()), is_known),
                                    shape_.hosts);
    });
    must(client.replicas().create(kRigSet, names));
  }
  board_->consume = 1;
  Node node = join_hosts("producer");
  must(must(node.jobs().add(job(shape_.jobs))).result(kCase));
  lead(node);
  return {};
}

}  // namespace headrace::bench
