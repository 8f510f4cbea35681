#include "tools/bench/cluster/leaf_farm.h"

#include <unistd.h>

#include <algorithm>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "tools/bench/must.h"

namespace headrace::bench {
namespace {

constexpr Millis kFarmWait{180'000};
constexpr Millis kFarmPoll{20};

// Each leaf has a topic of its own, so that no other leaf can run its job.
std::string topic_of_leaf(std::uint64_t leaf) { return "bench.leaves." + std::to_string(leaf); }

}  // namespace

LeafFarm::LeafFarm(const ReplicaRig& rig, std::uint64_t leaves, std::uint64_t per_process)
    : rig_(rig), started_ns_(leaves) {
  for (std::uint64_t first = 0, end = 1; first < leaves;
       first = std::exchange(end, std::min(end + per_process, leaves))) {
    must(crew_.start("leaves from " + std::to_string(first), {},
                     [&] { return be_leaves(first, end); }));
  }
}

void LeafFarm::check() { must(crew_.running()); }

Result<void> LeafFarm::be_leaves(std::uint64_t first, std::uint64_t end) const {
  if (first == 0) board_->single_leaf = ::getpid();
  must(await_that([&] { return board_->wanted != 0; }, kCase, "the stores", kFarmPoll));
  std::vector<Node> nodes;
  std::vector<Consumer> consumers;
  nodes.reserve(end - first);
  for (auto leaf = first; leaf < end; ++leaf) {
    NodeOptions options;
    options.name = "leaf-" + std::to_string(leaf);
    options.leaf = true;
    options.note = [this](const NodeNote& note) {
      if (note.level == NoteLevel::kWarning) ++board_->warnings;
    };
    Node& node = nodes.emplace_back(rig_.open_at_hosts(std::move(options)));
    consumers.push_back(must(node.consume(topic_of_leaf(leaf), [this, leaf](RunningJob&) {
      std::int64_t none = 0;
      started_ns_[leaf].compare_exchange_strong(none, now_ns());
      return JobOutcome::ok(Value(topic_of_leaf(leaf)));
    })));
    must(node.wait_ready(kFarmWait));
    ++board_->ready;
  }
  if (rig_.nat() != nullptr) rig_.nat()->serve(ForgetfulNat::End::kLeaf);
  live_until_killed();
}

void LeafFarm::open() const {
  board_->wanted = 1;
  const auto are_ready = [&] {
    rig_.board().done =
        static_cast<double>(board_->ready) / static_cast<double>(started_ns_.size());
    return board_->ready == started_ns_.size();
  };
  must(await_that(are_ready, kCase, "the leaves to be ready", kFarmPoll));
}

std::int64_t LeafFarm::run_job_on_each(Node& producer) const {
  const std::span starts(started_ns_.begin(), started_ns_.size());
  std::vector<JobSpec> specs(starts.size());
  for (std::size_t leaf = 0; leaf < starts.size(); ++leaf) {
    specs[leaf].topic = topic_of_leaf(leaf);
    starts[leaf] = 0;
  }
  const auto jobs = must(producer.jobs().add_many(std::move(specs), kFarmWait));
  const auto waiting = [&] {
    return std::ranges::count_if(starts, [](const auto& start) { return start == 0; });
  };
  if (!await_that([&] { return waiting() == 0; }, kFarmWait, "the jobs", kFarmPoll))
    throw std::runtime_error(std::to_string(waiting()) + " leaves have not run their job");
  std::int64_t last_ns = 0;
  for (std::size_t leaf = 0; leaf < starts.size(); ++leaf) {
    if (must(jobs.at(leaf).result(kFarmWait)) != Value(topic_of_leaf(leaf)))
      throw std::runtime_error("the job of leaf " + std::to_string(leaf) + " has a wrong result");
    last_ns = std::max<std::int64_t>(last_ns, starts[leaf]);
  }
  return last_ns;
}

}  // namespace headrace::bench
