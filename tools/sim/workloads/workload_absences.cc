// Absences that outlast the other nodes' memory, and the check that each worker works after faults.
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

// The check keeps the working consumers busy, which a queue with a limit would not allow. The
// workloads of other subjects expect only their own jobs.
void World::check_each_worker() {
  if (travels() || scenario_.operations > 0 || scenario_.is_farm || scenario_.standstills) return;
  if (durable_ || schedules_ || workflows_ || !ledger_.holds_all()) return;
  for (MachineNumber store = scenario_.first_program(); store < scenario_.owners; ++store) {
    check_workers_of(store);
    settle();
  }
}

void World::check_workers_of(MachineNumber store) {
  std::map<std::pair<MachineNumber, job::ConsumerNumber>, std::string> waiting;  // With a topic.
  for (const auto& one : machines_) {
    if (!one->up() || !one->consumes() || one->plan().broken) continue;
    job::ConsumerNumber number = 0;
    for (const ConsumerPlan& consumer : one->plan().consumers) {
      waiting[{one->plan().number, ++number}] =
          consumer.topics == "work.b.c" ? consumer.topics : "work.a";
    }
  }
  const auto holds_job = [this](const auto& entry) {
    const Peer* peer = machine(entry.first.first).peer();
    return peer != nullptr && peer->intake().occupancy(entry.first.second) > 0;
  };
  const Nanos step = Millis{30} + network_.weather().delay;
  const MonoTime latest = events_.now() + std::chrono::seconds{20};
  for (Nanos run_time = 2 * step; !waiting.empty() && events_.now() < latest; run_time += step) {
    const JobPlan plan{.topic = waiting.begin()->second, .run_time = run_time};
    add({ledger_.track(plan).plan.tag}, store, false);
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
