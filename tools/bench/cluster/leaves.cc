#include "tools/bench/cluster/leaves.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <thread>
#include <vector>

#include "headrace/limits/membership.h"
#include "tools/bench/cluster/leaf_farm.h"
#include "tools/bench/command/in_range.h"
#include "tools/bench/jobs/jobs.h"
#include "tools/bench/jobs/tasks_python.h"
#include "tools/bench/must.h"
#include "tools/bench/python_pair.h"
#include "tools/bench/stats.h"
#include "tools/bench/usage.h"
#include "transport/system/file_limit.h"

namespace headrace::bench {
namespace {

// The store may still be acknowledging the jobs that have shown that all leaves work.
constexpr Millis kFarmSettles{2'000};
constexpr std::uint64_t kSpareFarmDescriptors = 100;

struct IdleCost {
  double cpu_percent = 0;
  double rss_mb = 0;
  std::size_t descriptors = 0;
};

// Measures a process from the construction on.
class CostMeter final {
 public:
  explicit CostMeter(pid_t process) : process_(process), cpu_(must(cpu_time_of(process))) {}

  IdleCost read() const {
    const std::chrono::duration<double> spent = must(cpu_time_of(process_)) - cpu_;
    return {100 * spent.count() / elapsed(began_ns_), must(memory_of(process_)).rss_mb,
            must(descriptors_of(process_))};
  }

 private:
  const pid_t process_;
  const Nanos cpu_;
  const std::int64_t began_ns_ = now_ns();
};

class LeafParts final {
 public:
  LeafParts(const LeavesOptions& options, const Progress& progress, nlohmann::json& report)
      : options_(options), progress_(progress), report_(report) {}

  void idle() {
    idle_with(options_.few, "_few");
    idle_with(options_.leaves, "");
    report_["few"] = options_.few;
    report_["seconds"] = static_cast<double>(options_.idle_time.count()) / 1e3;
  }

  void failover() {
    recovery("failover", {}, [](ReplicaBoard& board, Node& producer) {
      return kill_host(board.hosts.at(await_healthy_primary(producer)));
    });
  }

  void restart() {
    recovery("restart", {.hosts = 1, .replicas = 0}, [](ReplicaBoard& board, Node&) {
      const auto killed_ns = kill_host(board.hosts[0]);
      board.hosts[0].wanted = true;
      must(board.hosts[0].point.wait());
      return killed_ns;
    });
  }

  void nat() {
    const Shared<ForgetfulNat> table;
    recovery("nat", {.hosts = 1, .replicas = 0, .nat = &*table}, [&](ReplicaBoard&, Node&) {
      const auto began_ns = now_ns();
      table->forget(options_.leaves);
      return began_ns;
    });
  }

  void rate() {
    JobsOptions jobs{.count = options_.count, .directory = options_.directory};
    jobs.secure = options_.secure;
    jobs.tcp = true;
    std::vector<double> members;
    std::vector<double> leaves;
    for (std::uint64_t round = 0; round < 2 * options_.rounds; ++round) {
      show("jobs through members and leaves",
           static_cast<double>(round) / static_cast<double>(2 * options_.rounds));
      jobs.leaves = round % 2 == 1;
      (jobs.leaves ? leaves : members).push_back(must(measure_adds_and_runs(jobs, {})));
    }
    report_["count"] = options_.count;
    report_["rounds"] = options_.rounds;
    report_["jobs_per_s"] = median(leaves);
    report_["jobs_per_s_members"] = median(members);
    report_["jobs_per_s_ratio"] = median(leaves) / median(members);
  }

  void ready() {
    TasksOptions worker;
    worker.processes = static_cast<unsigned>(options_.processes);
    worker.interpreter = options_.interpreter;
    worker.directory = options_.directory;
    report_.update(must(measure_worker_start(worker, progress_)));
    report_["processes"] = options_.processes;
    report_["python"] = options_.interpreter;
  }

 private:
  using FarmLead = std::function<void(Node& producer, const LeafFarm& farm)>;

  static std::int64_t kill_host(ReplicaBoard::Host& host) {
    host.wanted = false;
    must_reach("the host to be killed", [&] { return host.killed_ns != 0; });
    return host.killed_ns;
  }

  // `fault` returns the time at which the fault began.
  void recovery(const std::string& part, ReplicaRig::Shape shape,
                const std::function<std::int64_t(ReplicaBoard&, Node& producer)>& fault) {
    const Shared<double> seconds;
    shape.secure = shape.hosts_apart = true;
    ReplicaRig rig(shape);
    run(rig, options_.leaves, "leaves for " + part, [&](Node& producer, const LeafFarm& farm) {
      const auto began_ns = fault(rig.board(), producer);
      *seconds = static_cast<double>(farm.run_job_on_each(producer) - began_ns) / 1e9;
    });
    report_[part + "_s"] = *seconds;
    report_[part + "_secure"] = true;
  }

  void idle_with(std::uint64_t leaves, const std::string& suffix) {
    struct Figures {
      IdleCost store, leaf;
      std::uint64_t warnings = 0;
    };
    const Shared<Figures> figures;
    ReplicaRig rig({.hosts = 1, .replicas = 0, .secure = options_.secure, .hosts_apart = true});
    const auto what = std::to_string(leaves) + " idle leaves";
    run(rig, leaves, what, [&](Node& producer, const LeafFarm& farm) {
      std::this_thread::sleep_for(std::min(kFarmSettles, options_.idle_time));
      const CostMeter store(rig.board().hosts[0].process);
      const CostMeter leaf(farm.single_leaf());
      std::this_thread::sleep_for(options_.idle_time);
      *figures = {store.read(), leaf.read()};
      farm.run_job_on_each(producer);
      figures->warnings = farm.warnings();
    });
    report_["store_cpu_percent" + suffix] = figures->store.cpu_percent;
    report_["store_rss_mb" + suffix] = figures->store.rss_mb;
    report_["store_descriptors" + suffix] = figures->store.descriptors;
    report_["leaf_cpu_percent" + suffix] = figures->leaf.cpu_percent;
    report_["leaf_descriptors" + suffix] = figures->leaf.descriptors;
    report_["leaf_warnings" + suffix] = figures->warnings;
  }

  // Calls `lead` once every leaf has run a job.
  void run(ReplicaRig& rig, std::uint64_t leaves, const std::string& what, const FarmLead& lead) {
    // A node's connections may use half of its descriptors, and a leaf has two connections.
    const auto needed = 4 * leaves + kSpareFarmDescriptors;
    if (const auto limit = transport::raise_file_limit(); limit < needed) {
      throw std::runtime_error(std::to_string(leaves) + " leaves need a limit of " +
                               std::to_string(needed) + " open files, but the hard limit is " +
                               std::to_string(limit) + "; raise it, or pass a lower --leaves");
    }
    LeafFarm farm(rig, leaves, options_.per_process);
    const auto lead_farm = [&](Node& producer) {
      farm.open();
      farm.run_job_on_each(producer);
      lead(producer, farm);
    };
    must(rig.run(options_.directory, lead_farm, [&](double done) {
      farm.check();
      show(what, done);
    }));
    report_["leaves"] = options_.leaves;
    report_["per_process"] = options_.per_process;
  }

  void show(std::string_view what, double done) const {
    if (progress_) progress_(what, done);
  }

  const LeavesOptions& options_;
  const Progress& progress_;
  nlohmann::json& report_;
};

}  // namespace

Result<LeavesOptions> checked(LeavesOptions options) {
  for (const auto& part : options.parts) {
    if (LeavesOptions{}.parts.contains(part)) continue;
    return fail(Code::kInvalid,
                "unknown part '" + part + "': give idle, failover, restart, nat, rate or ready");
  }
  if (options.idle_time < Millis{100} || options.idle_time > Millis{600'000})
    return fail(Code::kInvalid, "seconds: give 0.1 to 600");
  for (const auto& good :
       {in_range("leaves", options.leaves, 1, limits::kLeaves),
        in_range("few", options.few, 1, limits::kLeaves),
        in_range("per-process", options.per_process, 1, 100),
        in_range("count", options.count, 1, 20'000'000), in_range("rounds", options.rounds, 1, 100),
        in_range("processes", options.processes, 1, 1'000), check_directory(options.directory)}) {
    if (!good) return fail(good.error());
  }
  if (options.interpreter.empty()) options.interpreter = usual_interpreter();
  return options;
}

Result<nlohmann::json> measure_leaves(const LeavesOptions& options, const Progress& progress) {
  auto report = nlohmann::json::object();
  LeafParts parts(options, progress, report);
  try {
    // This part comes first, so that a missing Python package is reported at once.
    if (options.parts.contains("ready")) parts.ready();
    if (options.parts.contains("idle")) parts.idle();
    if (options.parts.contains("failover")) parts.failover();
    if (options.parts.contains("restart")) parts.restart();
    if (options.parts.contains("nat")) parts.nat();
    if (options.parts.contains("rate")) parts.rate();
  } catch (const std::runtime_error& error) {
    return fail(Code::kInternal, error.what());
  }
  return report;
}

nlohmann::json to_json(const LeavesOptions& options, nlohmann::json figures) {
  figures["secure"] = options.secure;
  figures["directory"] = options.directory.string();
  return figures;
}

}  // namespace headrace::bench
