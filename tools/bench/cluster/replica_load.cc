#include "tools/bench/cluster/replica_load.h"

#include <algorithm>
#include <string>

#include "tools/bench/jobs/jobs_producer.h"
#include "tools/bench/must.h"

namespace headrace::bench {
namespace {

constexpr Millis kLoadLostAfter{120'000};

}  // namespace

SteadyLoad::SteadyLoad(const ReplicaRig& rig, Node& producer, std::uint64_t per_second,
                       std::uint32_t window)
    : rig_(rig), interval_ns_(1e9 / static_cast<double>(per_second)) {
  thread_ = std::thread([this, &producer, window] {
    outcome_ = add_until_stopped(producer, window);
    ended_ = true;
  });
}

SteadyLoad::~SteadyLoad() {
  stop_ = true;
  if (thread_.joinable()) thread_.join();
}

Result<void> SteadyLoad::add_until_stopped(Node& producer, std::uint32_t window) {
  const auto adder = producer_of(producer);
  Pipeline pipeline(*adder, window);
  Result<void> state;
  while (state && !stop_) {
    if (added_ == rig_.capacity()) {
      state = fail(Code::kTimeout, "the benchmark has not ended within an hour");
    } else if (due_ns(added_) > now_ns()) {
      std::this_thread::sleep_for(Millis{1});
    } else {
      state = pipeline.add(ReplicaRig::job(added_++));
    }
  }
  const auto finished = pipeline.finish();
  return state ? finished : state;
}

std::int64_t SteadyLoad::due_ns(std::uint64_t number) const {
  return began_ns_ + static_cast<std::int64_t>(static_cast<double>(number) * interval_ns_);
}

std::uint64_t SteadyLoad::first_due_after(std::int64_t time_ns) const {
  return static_cast<std::uint64_t>(static_cast<double>(time_ns - began_ns_) / interval_ns_) + 1;
}

std::int64_t SteadyLoad::await_start(std::uint64_t number) const {
  const auto has_started = [&] {
    if (ended_) must(outcome_);
    return number < rig_.capacity() && rig_.start_ns(number) != 0;
  };
  if (!await_that(has_started, kLoadLostAfter, "a job")) {
    throw std::runtime_error("job number " + std::to_string(number) + " is lost or stalled");
  }
  return rig_.start_ns(number);
}

std::int64_t SteadyLoad::next_start_after(std::int64_t time_ns) const {
  return await_start(first_due_after(time_ns));
}

double SteadyLoad::longest_wait_since(std::int64_t time_ns) const {
  const auto last = first_due_after(now_ns());
  std::int64_t longest = 0;
  for (auto number = first_due_after(time_ns); number <= last; ++number) {
    longest = std::max(longest, await_start(number) - due_ns(number));
  }
  return static_cast<double>(longest) / 1e9;
}

void SteadyLoad::finish() {
  stop_ = true;
  thread_.join();
  must(outcome_);
  for (std::uint64_t number = 0; number < added_; ++number) await_start(number);
}

}  // namespace headrace::bench
