#include "tools/sim/workloads/schedule_programs.h"

#include "core/base/random_id.h"
#include "core/schedule/record.h"

namespace headrace::sim {
namespace {

constexpr std::chrono::seconds kCalmFor{20};  // all have met, and caught up

}  // namespace

SchedulePrograms::SchedulePrograms(Surroundings world, const Scenario& scenario,
                                   const std::vector<std::unique_ptr<Machine>>& machines,
                                   Crash crash)
    : world_(world),
      scenario_(scenario),
      machines_(machines),
      crash_(std::move(crash)),
      ledger_(world.ledger, machines, plans_, scenario.cuts == 0 && scenario.weather.loss == 0) {
  for (const auto& one : machines_) one->set_program(*this);
  for (unsigned i = 0; i < scenario_.schedules; ++i) plans_.push_back(plan_schedule(i));
}

SchedulePlan SchedulePrograms::plan_schedule(unsigned number) {
  Random& random = world_.random;
  const Millis every{random.between(700, 4000)};
  const auto job = world_.ledger
                       .track({.topic = "work.a",
                               .run_time = random.chance(0.3) ? every / 2 : Millis{5},
                               .repeats = true})
                       .plan;
  // The first two have the rules that allow the least, and are of the machine whose commits are counted.
  const bool strict = number < 2;
  ScheduleSpec spec{.when = {"every " + std::to_string(every.count()) + "ms"},
                    .job = JobSpec{job.topic, decode_params(params_of(job.tag)).value()},
                    .tz = "UTC",
                    .catch_up = strict ? CatchUp::kAll : static_cast<CatchUp>(random.below(3)),
                    .overlap = strict ? Overlap::kAllow : static_cast<Overlap>(random.below(4)),
                    .jitter = Millis{random.chance(0.3) ? random.below(1500) : 0},
                    .failover = number % 2 == 0 && !scenario_.has_set()};
  const auto home = static_cast<MachineNumber>(
      strict || scenario_.has_set() ? 0 : random.below(scenario_.owners));
  return {"s" + std::to_string(number), home, every, to_definition(std::move(spec)).value()};
}

void SchedulePrograms::ask(MachineNumber at, How how, const SchedulePlan& plan) {
  if (!machines_[at]->up()) return;
  call::ChangeSchedule call{how,
                            plan.name,
                            random_id<wire::ChangeId>(world_.random),
                            {DeclaredBy::kPerson, "operator"},
                            plan.definition};
  if (world_.plant == Plant::kForgetsCatchUp) call.definition.catch_up = CatchUp::kOne;
  if (world_.plant == Plant::kAlwaysCatchesUp) call.definition.catch_up = CatchUp::kAll;
  // A replica set must turn `failover` off by itself.
  if (world_.plant == Plant::kAlwaysFailsOver || scenario_.has_set())
    call.definition.failover = true;
  machines_[at]->request(std::move(call), [](const Result<Answer>&) {});
}

void SchedulePrograms::ask_until_all_know(How how, SchedulePlan& plan) {
  const auto knows = [&](const auto& one) {
    if (!one->plan().has_store) return true;
    if (!one->snapshot()) return false;
    const auto records = stored_records(*one);
    const StoredSetting* stored = records.find(std::string(schedule::kRecords) + plan.name);
    schedule::Record record;
    if (stored == nullptr || !stored->value || !call::from_bytes(*stored->value, record))
      return how == How::kRemove;
    return how == How::kSet || (how == How::kSuspend ? record.suspended : record.ended.has_value());
  };
  for (const auto latest = world_.events.now() + std::chrono::minutes{5};
       !std::ranges::all_of(machines_, knows);) {
    if (world_.events.now() > latest)
      return world_.ledger.broken(Check::kRecordsAgree, "not all hear of " + plan.name);
    ask(std::max(plan.home, scenario_.first_program()), how, plan);
    constexpr Millis kAskAgain{200};
    world_.events.run_until(world_.events.now() + kAskAgain);
    if (how != How::kSet) continue;
    // A replica set has the clock of its primary, which may have changed meanwhile.
    const auto wall = machines_[plan.home]->now().wall;
    plan.asked = std::min(plan.asked, wall - kAskAgain);
    plan.answered = std::max(plan.answered, wall);
  }
}

void SchedulePrograms::prepare() {
  world_.events.run_until(world_.events.now() + std::chrono::seconds{2});
  for (auto& plan : plans_) {
    plan.asked = plan.answered = machines_[plan.home]->now().wall;
    ask_until_all_know(How::kSet, plan);
  }
  world_.events.run_until(world_.events.now() + 2 * scenario_.disk.stalled);
  prepared_ = true;
  for (unsigned i = 0; i < 2 * scenario_.schedules; ++i) {
    world_.events.after(
        Millis{world_.random.below(1000 * static_cast<std::uint64_t>(scenario_.span.count()))},
        [this, i] {
          ask(static_cast<MachineNumber>(world_.random.below(machines_.size())), How::kSet,
              plans_[i / 2]);
        });
  }
  for (unsigned i = 0; i < scenario_.full_disks; ++i) {
    Machine& full = *machines_[world_.random.below(scenario_.owners)];
    const Millis from{
        world_.random.below(500 * static_cast<std::uint64_t>(scenario_.span.count()))};
    world_.events.after(from, [&full] { full.set_room(false); });
    world_.events.after(from + Millis{world_.random.between(1, 8000)},
                        [&full] { full.set_room(true); });
  }
}

void SchedulePrograms::stop() {
  world_.events.run_until(world_.events.now() + kCalmFor);
  until_ = WallTime::max();
  for (const auto& one : machines_) until_ = std::min(until_, one->now().wall - kCalmFor / 4);
  for (auto& plan : plans_) ask_until_all_know(How::kSuspend, plan);
}

void SchedulePrograms::finish() {
  world_.events.run_until(world_.events.now() + kCalmFor / 2);
  ledger_.finish(until_);
  for (auto& plan : plans_) ask_until_all_know(How::kRemove, plan);
  world_.events.run_until(world_.events.now() + kCalmFor / 4);
  for (MachineNumber at = 0; at < scenario_.owners; ++at) {
    if (!ledger_.marks_at(at).empty())
      world_.ledger.broken(Check::kRecordsAgree,
                           "m" + std::to_string(at) + " keeps rows of schedules that are removed");
  }
}

std::map<std::string, std::uint64_t> SchedulePrograms::seen() const {
  auto all = ledger_.seen();
  all["boundaries of commits"] = boundaries_;
  return all;
}

void SchedulePrograms::submitted(MachineNumber at, const Commit& commit) {
  ledger_.submitted(at, commit.batch);
  at_boundary(at);
}

// Before the next turn, or right behind it.
void SchedulePrograms::at_boundary(MachineNumber at) {
  if (!prepared_ || world_.calm) return;
  if (const auto& crash = scenario_.crash_at; at == 0 && crash && boundaries_ == crash->boundary)
    world_.events.after({}, [this, power = crash->power] { crash_(0, power); });
  boundaries_ += at == 0 ? 1 : 0;
  if (!world_.random.chance(scenario_.commit_crashes)) return;
  world_.events.after(Micros{world_.random.below(12)},
                      [this, at, power = world_.random.chance(0.5)] {
                        if (!world_.calm) crash_(at, power);
                      });
}

bool SchedulePrograms::sends(MachineNumber, Send& send) {
  wire::Reader in(send.message);
  in.array(UINT32_MAX);
  return world_.plant != Plant::kHidesFirings || in.u64() != wire::number(wire::Kind::kMarksTell);
}

}  // namespace headrace::sim
