// Absences that outlast the other nodes' memory, and the check that each worker works after faults.
#include "core/job/limited.h"
#include "core/job/owner/job_owner.h"
#include "tools/sim/world.h"

namespace headrace::sim {

// A node without a store is forgotten a minute after it was declared dead.
constexpr Millis kShortestAbsence{60'000}, kLongestAbsence{110'000};

void World::plan_absences() {
  if (scenario_.absences == 0) return;
  const Millis latest = scenario_.span - kLongestAbsence - Millis{10'000};
  const MachineNumber first = some(0, scenario_.nodes - 1);
  for (unsigned i = 0; i < scenario_.absences; ++i) {
    events_.after(Millis{random_.between(latest.count() / 4, latest.count())},
                  [this, number = (first + i) % scenario_.nodes] { be_absent(number); });
  }
}

void World::be_absent(MachineNumber number) {
  const Millis time{random_.between(kShortestAbsence.count(), kLongestAbsence.count())};
  const auto kind = random_.below(3);
  if (kind == 0) machine(number).pause();
  if (kind == 1) machine(number).suspend();
  ledger_.long_absence_begins(number);
  // A machine that wakes has no network at first.
  if (kind != 0) isolate(number, time + Millis{random_.between(0, 5'000)});
  events_.after(time, [this, number] { machine(number).resume(true); });
  events_.after(time + Millis{200}, [this, number] { ledger_.expect_leases_ended(number); });
}

void World::isolate(MachineNumber number, Nanos duration) {
  trace_.line(events_.now(), "m" + std::to_string(number) + " loses its network");
  for (MachineNumber other = 0; other < scenario_.nodes; ++other) {
    network_.cut(number, other);
    network_.cut(other, number);
    events_.after(duration, [this, number, other] {
      network_.heal(number, other);
      network_.heal(other, number);
    });
  }
}

void World::check_each_worker() {
  if (!ledger_.holds_all()) return;
  lift_limits();
  for (MachineNumber store = scenario_.first_program(); store < scenario_.owners; ++store) {
    if (gone_[store]) continue;
    check_workers_of(store);
    const MonoTime latest = events_.now() + std::chrono::seconds{5};
    while (!settled() && events_.now() < latest) events_.run_until(events_.now() + Millis{100});
  }
  settle();
}

// The check keeps the working consumers busy, which a queue with a limit would not allow. The queues
// keep their names, and so their windows.
void World::lift_limits() {
  if (!travels() && scenario_.operations == 0) return;
  const std::string name = travels() ? kSharedQueue : "second";
  const ParamSet options{{"scope", travels() ? "cluster" : "owner"}, {"topics", "work.*"}};
  if (travels()) ledger_.expect_travel({UINT64_MAX});
  const auto lacks_change = [&](const auto& one) {
    const job::JobOwner* owner = one->up() ? one->peer()->owner() : nullptr;
    const job::QueueSpec* queue = owner != nullptr ? owner->queues().find(name) : nullptr;
    return queue != nullptr && (job::is_limited(*queue, false) || queue->interval != Nanos{} ||
                                queue->max_length != job::kNoLimit);
  };
  const MonoTime latest = events_.now() + std::chrono::minutes{1};
  do {
    Machine& at = machine(some(scenario_.first_program(), scenario_.owners - 1));
    if (at.up())
      at.request(call::ChangeQueue{{}, call::ChangeQueue::How::kReplace, name, options},
                 [](const auto&) {});
    events_.run_until(events_.now() + Millis{500});
  } while (std::ranges::any_of(machines_, lacks_change) && events_.now() < latest);
}

void World::check_workers_of(MachineNumber store) {
  std::map<std::pair<MachineNumber, job::ConsumerNumber>, std::string> waiting;  // With a topic.
  for (const auto& one : machines_) {
    if (!one->up() || !one->consumes() || one->plan().broken) continue;
    job::ConsumerNumber number = 0;
    for (const ConsumerPlan& consumer : one->plan().consumers) {
      const bool is_pattern = consumer.topics.find_first_of("*>") != std::string::npos;
      waiting[{one->plan().number, ++number}] = is_pattern ? "work.a" : consumer.topics;
      ledger_.evaluated({Check::kEachWorkerWorks});
    }
  }
  const auto holds_job = [this](const auto& entry) {
    const Peer* peer = machine(entry.first.first).peer();
    return peer != nullptr && peer->intake().occupancy(entry.first.second) > 0;
  };
  const Nanos step = Millis{30} + network_.weather().delay;
  const MonoTime latest = events_.now() + std::chrono::seconds{20};
  // A farm has more consumers than this check has steps.
  const std::size_t jobs_per_step = 1 + waiting.size() / 100;
  for (Nanos run_time = 2 * step; !waiting.empty() && events_.now() < latest; run_time += step) {
    auto next = waiting.begin();
    for (std::size_t i = 0; i < jobs_per_step && next != waiting.end(); ++i, ++next) {
      const JobPlan plan{.topic = next->second, .run_time = run_time};
      add({ledger_.track(plan).plan.tag}, store, false);
    }
    events_.run_until(events_.now() + step);
    std::erase_if(waiting, holds_job);
  }
  for (const auto& [worker, topic] : waiting) {
    ledger_.broken(Check::kEachWorkerWorks, "consumer " + std::to_string(worker.second) + " of m" +
                                                std::to_string(worker.first) + " gets no job of m" +
                                                std::to_string(store));
  }
}

}  // namespace headrace::sim
