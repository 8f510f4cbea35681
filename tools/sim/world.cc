#include "tools/sim/world.h"

#include <algorithm>

#include "core/job/owner/job_owner.h"
#include "headrace/limits/fields.h"
#include "tools/sim/checks/leaf_views.h"
#include "tools/sim/clients/client_programs.h"
#include "tools/sim/workloads/durable_programs.h"
#include "tools/sim/workloads/outages.h"
#include "tools/sim/replica_set/replica_set.h"
#include "tools/sim/workflows/workflow_programs.h"
#include "tools/sim/workloads/schedule_programs.h"

namespace headrace::sim {
namespace {

constexpr std::chrono::hours kPatience{3};    // for the last job to end
constexpr std::chrono::minutes kViewTime{3};  // for the views to agree
constexpr std::chrono::seconds kRest{5};

// Jobs of level memory have no rows to look at: their owner must be asked.
bool nothing_unstored(const Machine& machine) {
  const auto* owner = machine.up() ? machine.peer()->owner() : nullptr;
  if (owner == nullptr) return true;
  JobFilter all;
  all.limit = limits::kFindLimit;
  const auto found = owner->queries().find_in_memory(machine.now(), all);
  return std::all_of(found.begin(), found.end(),
                     [](const auto& info) { return is_terminal(info.state); });
}

}  // namespace

bool Report::holds() const {
  return std::all_of(broken.begin(), broken.end(), [](const auto& told) { return told.empty(); });
}

World::World(const Scenario& scenario, std::uint64_t seed, Plant plant, std::ostream* trace)
    : scenario_(scenario),
      plant_(plant),
      leaves_(choose_leaves(scenario, seed)),
      random_(seed),
      trace_(trace),
      network_(events_, random_,
               [this](MachineNumber from, MachineNumber to, wire::Lane lane, const auto& frame) {
                 if (to >= kClientAddresses) return outages_ ? outages_->receive(to, *frame) : clients_->receive(to, *frame);
                 if (plant_ == Plant::kDeafMachine && to + 1 == scenario_.nodes) return;
                 Machine& at = machine(to < kPortStep ? to : 0);
                 if (from >= kClientAddresses) return at.receive_from_client(std::to_string(from), lane, frame);
                 if (at.address() == to) at.receive(lane, frame);
               }),
      ledger_(scenario.exact),
      event_ledger_(ledger_) {
  ledger_.on_broken = [this](const std::string& what) { trace_.detail(events_.now(), "BROKEN: " + what); };
  network_.set_weather(scenario_.weather);
  const Surroundings around = surroundings();
  for (MachineNumber i = 0; i < scenario_.nodes; ++i) {
    machines_.push_back(std::make_unique<Machine>(around, plan_machine(i)));
  }
  gone_.resize(machines_.size());
  standstills_ = std::make_unique<StallFaults>(around, scenario_, machines_);
  if (scenario_.has_set()) {
    set_ = std::make_unique<ReplicaSet>(around, scenario_, machines_,
                                        ReplicaSet::Hooks{[this](MachineNumber at, bool power) { end(at, power); },
                                                          [this] { add_keyed_burst(); }});
  }
  ledger_.times_warnings = scenario_.creations > 0;
  if (scenario_.schedules > 0) {
    schedules_ = std::make_unique<SchedulePrograms>(around, scenario_, machines_,
                                                    [this](MachineNumber at, bool power) { end(at, power); });
  }
  if (scenario_.clients > 0) {
    clients_ = std::make_unique<ClientPrograms>(around, scenario_, machines_, [this] { return plan_job(); });
  }
  if (scenario_.workflows > 0) workflows_ = std::make_unique<WorkflowPrograms>(around, scenario_, machines_);
  if (scenario_.outages > 0) outages_ = std::make_unique<Outages>(around, scenario_, machines_);
  if (scenario_.publishes == 0) return;
  durable_ = std::make_unique<DurablePrograms>(around, scenario_, machines_, [this] { return plan_job(); });
}

World::~World() = default;

Surroundings World::surroundings() {
  return {events_, random_, network_, leaf_connections_, ledger_, event_ledger_, trace_, scenario_.disk, plant_, calm_};
}

MachinePlan World::plan_machine(MachineNumber number) {
  MachinePlan plan;
  plan.number = number;
  plan.has_store = number < scenario_.owners;
  plan.clock_offset = Micros{random_.between(-5'000'000, 5'000'000)};
  if (plan.has_store && random_.chance(0.5)) {  // so that a few jobs are a backlog
    plan.jobs.bytes_at_hand = random_.below(20'000);
    plan.jobs.timers = random_.below(4);
  }
  if (random_.chance(0.2)) plan.parallel = 1 + static_cast<unsigned>(random_.below(4));
  plan.crash = [this, number] { end(number, false); };
  plan.pausable = scenario_.broken > 0;
  plan.broken = number + 1 < scenario_.nodes && number + 1 + scenario_.broken >= scenario_.nodes;
  plan.seeds = {control_endpoint(0)};
  if (scenario_.owners > 1) plan.seeds.push_back(control_endpoint(1));
  if (!plan.has_store && (scenario_.publishes > 0 || random_.chance(0.5))) {
    plan.owner = control_endpoint(some(0, scenario_.owners - 1));
  }
  if (travels()) {
    if (!plan.has_store) plan.owner = control_endpoint(0);  // which stays
    plan.jobs.early_dispatch = false;                       // by which an order may begin anew after a crash
  }
  if (scenario_.has_set()) plan_for_set(plan);
  if (leaves_[number]) plan.leaf_key = std::to_string(random_.next()).append(32, '.').substr(0, 32);
  if (scenario_.is_farm) plan_for_farm(plan);
  if (plan.is_set || scenario_.is_farm || (plan.has_store && !scenario_.owners_consume)) return plan;
  // The last machine takes everything, so that no job is left without a consumer.
  static constexpr const char* kTopics[] = {"work.>", "work.*", "work.a", "work.b.c", "*"};
  const bool all = number + 1 == scenario_.nodes;
  const auto consumers = all ? 1 : 1 + random_.below(2);
  for (unsigned i = 0; i < consumers; ++i) {
    ConsumerPlan consumer;
    consumer.topics = all ? "work.>" : kTopics[random_.below(std::size(kTopics))];
    consumer.parallel = 1 + static_cast<unsigned>(random_.below(6));
    if (random_.chance(0.5)) {
      const auto high = static_cast<unsigned>(random_.between(consumer.parallel, 40));
      consumer.marks = make_marks(high, {}, consumer.parallel).value();
    }
    plan.consumers.push_back(std::move(consumer));
  }
  return plan;
}

// A node uses the set as a host, through a host, or by the set's name.
void World::plan_for_set(MachinePlan& plan) {
  const auto permanent = ReplicaSet::last_permanent(scenario_);
  plan.is_set = plan.number == 0;
  plan.seeds = {control_endpoint(1), control_endpoint(2)};
  if (plan.is_set) plan.jobs.early_dispatch = false;
  if (plan.number <= permanent) return;
  if (!plan.has_store) {
    const bool by_name = random_.chance(0.5) && !scenario_.has_dissolutions();
    plan.owner = by_name ? kSetName : control_endpoint(some(1, permanent));
    return;
  }
  // A store that joins the set hands its own jobs over, which only the checkers of travel allow.
  const bool may_own = travels() || scenario_.member_changes == 0;
  if (scenario_.has_dissolutions()) return;  // A node that restarts would not find the set by its name.
  if (!may_own || random_.chance(0.2)) plan.owner = kSetName;
}

MonoTime World::moment() {
  const Nanos span = scenario_.span;
  return events_.now() + Nanos{random_.between(span.count() / 20, span.count())};
}

Report World::run() {
  const auto begin = events_.now();
  for (MachineNumber i = 0; i < scenario_.nodes; ++i) {
    if (durable_ && durable_->is_latecomer(i)) continue;
    const bool late = i >= scenario_.owners && i < scenario_.owners + scenario_.late;
    const auto when = late ? moment() : begin + Millis{random_.between(0, 300)};
    events_.at(when, [this, i] {
      if (!machine(i).up()) machine(i).start();
    });
  }
  if (set_) set_->form();
  if (durable_) durable_->prepare();
  if (schedules_) schedules_->prepare();
  if (travels()) prepare_travel();
  if (scenario_.is_farm) plan_farm();
  plan_inherited();
  durable_ ? durable_->plan() : plan_adds();
  if (clients_) clients_->plan();
  if (workflows_) workflows_->plan();
  plan_changes();
  plan_operations();
  plan_faults();
  plan_absences();
  plan_events();
  if (outages_) outages_->plan();
  if (set_) set_->plan();
  standstills_->plan();
  events_.run_until(events_.now() + scenario_.span);
  calm();
  if (set_) set_->settle();
  if (scenario_.dissolves) {
    gone_[0] = true;
    ledger_.retired.insert(machine(0).id());
  }
  if (!await_leaf_views(surroundings(), machines_)) return report();
  if (clients_) clients_->settle();
  if (durable_) durable_->drain();
  if (schedules_) schedules_->stop();
  if (workflows_ && !workflows_->settle()) return report();
  settle();
  check_each_worker();
  if (schedules_) schedules_->finish();
  if (durable_) durable_->drain();  // what the last jobs have published
  settle_records();
  check_events();
  if (outages_) outages_->finish();
  finish();
  if (durable_) durable_->finish();
  if (set_) set_->finish();
  if (clients_) clients_->finish();
  if (workflows_) workflows_->finish();
  return report();
}

// No more faults, and everybody is back.
void World::calm() {
  trace_.line(events_.now(), "calm");
  calm_ = true;
  network_.heal_all();
  if (scenario_.weather.rate == 0) network_.set_weather({});  // All work must end over slow links too.
  for (MachineNumber i = 0; i < machines_.size(); ++i) {
    if (gone_[i]) continue;
    machine(i).resume(true);
    if (!machine(i).up()) machine(i).start();
    machine(i).let_hanging_end();
  }
}

void World::settle() {
  const auto latest = events_.now() + kPatience;
  while (!settled() && events_.now() < latest) {
    events_.run_until(events_.now() + Millis{500});
    add_again();
  }
  if (!settled()) ledger_.broken(Check::kAllDone, "something is held after hours without faults");
  // One that has just retired shifts the windows of the others when it is found dead.
  if (!ledger_.retired.empty()) events_.run_until(events_.now() + 3 * kRest);
  const auto agreed = events_.now() + kViewTime;
  while (!views_agree(false) && events_.now() < agreed) {
    events_.run_until(events_.now() + std::chrono::seconds{1});
  }
  views_agree(true);
  ledger_.evaluated({Check::kViews});
  await_leaf_views(surroundings(), machines_);
}

bool World::settled() {
  if (adds_waiting_ > 0) return false;
  for (const auto& tracked : ledger_.jobs()) {
    if (tracked.call == Ledger::AddState::kAsked) return false;
    if (tracked.call == Ledger::AddState::kUnknown && tracked.plan.id) return false;
  }
  for (const auto& one : machines_) {
    if (!one->idle() || (!one->up() && !gone_[one->plan().number])) return false;
    const auto& rows = one->shadow().written().jobs;
    if (std::any_of(rows.begin(), rows.end(),
                    [](const auto& row) { return !is_terminal(row.second.state); })) {
      return false;
    }
  }
  return std::all_of(machines_.begin(), machines_.end(),
                     [](const auto& one) { return nothing_unstored(*one); });
}

bool World::views_agree(bool tell) {
  bool agree = true;
  for (const auto& one : machines_) {
    if (!one->up() || one->plan().is_leaf()) continue;
    const auto rows = one->peer()->members(one->now());
    for (const auto& other : machines_) {
      if (other->plan().is_leaf()) continue;
      const auto row = std::find_if(rows.begin(), rows.end(),
                                    [&](const auto& r) { return r.id == other->id(); });
      const bool seen =
          row != rows.end() && row->state == "alive" && row->incarnation == other->incarnation();
      if (seen == other->up()) continue;
      agree = false;
      if (tell) {
        ledger_.broken(Check::kViews, "m" + std::to_string(one->plan().number) + " takes m" +
                                          std::to_string(other->plan().number) + " for " +
                                          (row == rows.end() ? "unknown" : row->state));
      }
    }
  }
  return agree;
}

// A disk can fail during the lookup. Its node then starts again, and must still have the job.
void World::ask_finally(MachineNumber owner, Tag tag) {
  machine(owner).request(call::GetJob{*ledger_.job(tag).id}, [this, owner, tag](const Result<Answer>& answer) {
    if (answer) return ledger_.final_info(tag, std::get<JobInfo>(*answer));
    if (answer.error().code != Code::kStore) return ledger_.final_info(tag, fail(answer.error()));
    ++lookups_to_repeat_;
    events_.after(kRest / 2, [this, owner, tag] {
      --lookups_to_repeat_;
      ask_finally(owner, tag);
    });
  });
}

// Asks for every job that was acknowledged, then listens to the silence.
void World::finish() {
  // A disk that was to fail at its next write may do so only now: then the silence begins anew.
  const auto lives = [this] {
    Incarnation sum = 0;
    for (const auto& one : machines_) sum += one->incarnation();
    return sum;
  };
  auto before = lives();
  for (auto& tracked : ledger_.jobs()) {
    if (tracked.call != Ledger::AddState::kAdded) continue;
    const MachineNumber first_owner = scenario_.has_dissolutions() ? 1 : 0;
    const auto owner = travels() ? first_owner : tracked.owner.value_or(tracked.adder);
    if (owner >= machines_.size()) continue;  // No machine has this job of a client.
    if (!machine(owner).up() || !machine(owner).plan().has_store) continue;
    ask_finally(owner, tracked.plan.tag);
  }
  events_.run_until(events_.now() + kRest + 10 * scenario_.disk.sync);
  for (const auto& one : machines_) {
    // Rows are purged and backlogs told now and then, and such a commit may be under way.
    if (!one->idle()) events_.run_until(events_.now() + 2 * scenario_.disk.stalled);
    if (!one->idle()) ledger_.broken(Check::kAnswers, "a look at a job was never answered");
  }
  auto silent_from = events_.now();
  events_.run_until(silent_from + kRest);
  while (std::exchange(before, lives()) != lives()) {
    silent_from = events_.now() + kRest;
    events_.run_until(silent_from + kRest);
  }
  ledger_.evaluated({Check::kRest});
  if (ledger_.times_warnings) ledger_.evaluated({Check::kWarnsInTime});
  for (const auto& one : machines_) {
    if (one->up() && one->last_job_mail() > silent_from) {
      ledger_.broken(Check::kRest,
                     "m" + std::to_string(one->plan().number) +
                         " goes on about jobs when there are none, with messages of kind " +
                         std::to_string(one->last_job_kind()));
    }
    const auto* peer = one->peer();
    if (peer != nullptr && peer->bad_frames() + peer->unknown_kinds() > 0) {
      ledger_.broken(Check::kProtocol,
                     "m" + std::to_string(one->plan().number) + " could not read a frame");
    }
  }
  if (lookups_to_repeat_ > 0) ledger_.broken(Check::kAnswers, "a store fails each look at a job");
  ledger_.final_rows();
}

Report World::report() const {
  Report report;
  for (std::size_t i = 0; i < kChecks; ++i) {
    report.broken[i] = ledger_.broken(static_cast<Check>(i));
  }
  auto& figures = report.figures;
  figures.events = events_.done();
  figures.frames = network_.frames();
  figures.frames_lost = network_.lost();
  for (const auto& one : machines_) figures.turns += one->turns();
  figures.jobs = scenario_.jobs;
  figures.dispatches = ledger_.dispatches();
  figures.runs = ledger_.total_runs();
  figures.callbacks = event_ledger_.deliveries();
  figures.durable = durable_ ? durable_->seen() : schedules_ ? schedules_->seen() : ledger_.travelled();
  if (set_) figures.durable.insert(set_->seen().begin(), set_->seen().end());
  if (clients_) figures.durable.insert(clients_->seen().begin(), clients_->seen().end());
  if (workflows_) figures.durable.insert(workflows_->seen().begin(), workflows_->seen().end());
  figures.durable.insert(leaf_connections_.seen().begin(), leaf_connections_.seen().end());
  if (scenario_.is_farm) figures.durable["ms until the farm worked again"] = static_cast<std::uint64_t>(farm_resumed_after_.count());
  figures.exemptions = ledger_.exemptions();
  figures.stalls = standstills_->seen();
  figures.evaluations = ledger_.evaluations();
  figures.seconds = static_cast<double>((events_.now() - EventQueue{}.now()).count()) / 1e9;
  report.hash = trace_.hash();
  return report;
}

}  // namespace headrace::sim
