// ReplicaRig: the processes of one part of `headrace bench replicas` or `bench leaves`. Hosts store
// the jobs, a worker runs them, and the producer leads the measurement.
//
// The rig belongs to a process without threads (see Crew), which only starts and kills the others.
// The producer asks for that through the ReplicaBoard. The destructor kills all processes.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tools/bench/cluster/forgetful_nat.h"
#include "tools/bench/meeting.h"
#include "tools/bench/process.h"
#include "tools/bench/scratch.h"

namespace headrace::bench {

inline constexpr unsigned kRigHosts = 3;
inline constexpr const char* kRigSet = "main";

struct ReplicaBoard {
  struct Host {
    MeetingPoint point;
    std::atomic<bool> wanted{false};  // The rig kills or starts the host when this changes.
    std::atomic<std::int64_t> killed_ns{0};
    std::atomic<pid_t> process{0};
  };
  std::array<Host, kRigHosts> hosts{};
  std::atomic<std::uint32_t> consume{0};
  std::atomic<std::uint64_t> ran{0};       // Distinct jobs.
  std::atomic<std::uint64_t> repeated{0};  // Runs of a job that had run before.
  std::atomic<double> done{0};             // For the progress bar, from 0 to 1.
};

[[noreturn]] void live_until_killed();
// Waits until all hosts have caught up, and returns the number of the primary. It may throw.
unsigned await_healthy_primary(Node& node);

class ReplicaRig final {
 public:
  struct Shape {
    unsigned hosts = kRigHosts;
    unsigned replicas = kRigHosts;  // The first hosts form the set. With 0 there is no set.
    std::uint64_t jobs = 0;         // The most jobs that the worker will run.
    bool secure = false;
    bool hosts_apart = false;     // Each host calls begin_session().
    Machines machines{};          // The hosts, then the producer, then the worker.
    ForgetfulNat* nat = nullptr;  // Between the hosts and the leaves.
  };
  // Runs in the producer's process, once the worker has run a job. It may throw.
  using Lead = std::function<void(Node& producer)>;

  explicit ReplicaRig(Shape shape) : shape_(shape), starts_(shape.jobs + 1) {}

  Result<void> run(const std::filesystem::path& directory, const Lead& lead,
                   const std::function<void(double done)>& progress);

  ReplicaBoard& board() const { return *board_; }
  ForgetfulNat* nat() const { return shape_.nat; }
  std::uint64_t capacity() const { return shape_.jobs; }
  // A job of 100 bytes for the worker. `number` must be below capacity().
  static JobSpec job(std::uint64_t number);
  // When the handler of that job first started. 0: not yet.
  std::int64_t start_ns(std::uint64_t number) const { return starts_[number]; }
  static std::string host_name(unsigned host) { return {static_cast<char>('a' + host)}; }
  // A path in the rig's folder, during run(). A host's data directory has the host's name.
  std::string file(const std::string& name) const { return scratch_->file(name); }
  // Opens a node that joins all hosts and uses the set. Any process may call this. It may throw.
  Node open_at_hosts(NodeOptions options) const;

 private:
  Result<void> keep_hosts();
  Result<void> be_host(unsigned host) const;
  Result<void> be_worker() const;
  Result<void> be_producer(const Lead& lead) const;
  Node join_hosts(const std::string& name) const;

  const Shape shape_;
  Shared<ReplicaBoard> board_;
  SharedArray<std::atomic<std::int64_t>> starts_;
  std::unique_ptr<Scratch> scratch_;  // Declared before the processes, because it waits for them.
  std::array<std::optional<Crew>, kRigHosts> hosts_;
  Crew worker_;
  Crew producer_;
};

}  // namespace headrace::bench
