#include "tools/sim/clients/client_programs.h"

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/metric_list.h"
#include "core/base/random_id.h"

namespace headrace::sim {
namespace {

constexpr std::chrono::minutes kClientsRecoverWithin{5};
constexpr std::chrono::seconds kNodesGiveUpWithin{35};  // A node keeps a client's call for 30 s.
constexpr Millis kLookAgain{250};
constexpr Millis kBrieflyFull{100};

bool has_pending_calls(const std::unique_ptr<Machine>& machine) {
  MetricList metrics;
  if (machine->up()) machine->peer()->metrics(metrics);
  return std::ranges::any_of(metrics.all(), [](const Metric& metric) {
    return metric.name == "headrace_calls_pending" && metric.value > 0;
  });
}

// The codes for which docs/reference/errors.md says that the call has changed nothing.
bool promises_no_change(Code code) {
  constexpr std::array kCodes{Code::kInvalid, Code::kNotFound, Code::kFull,    Code::kUnreachable,
                              Code::kClosed,  Code::kInUse,    Code::kNoStore, Code::kForbidden};
  return std::ranges::find(kCodes, code) != kCodes.end();
}

// The error of an add with an unknown outcome names the job first, as "job ID".
JobId job_named_in(const Error& error) {
  const auto at = error.message.starts_with("job ") ? 0 : error.message.rfind(": job ") + 2;
  return JobId::parse(error.message.substr(at + 4, JobId{}.hex().size())).value();
}

}  // namespace

ClientPrograms::ClientPrograms(const Surroundings& world, const Scenario& scenario,
                               const std::vector<std::unique_ptr<Machine>>& machines,
                               std::function<JobPlan()> plan_job)
    : world_(world),
      scenario_(scenario),
      machines_(machines),
      plan_job_(std::move(plan_job)),
      ledger_(world.ledger) {
  for (unsigned number = 1; number <= scenario.clients; ++number) {
    const auto site = static_cast<MachineNumber>(
        world.random.between(scenario.first_program(), scenario.nodes - 1));
    programs_.push_back(
        {std::make_unique<ClientDriver>(world, machines, number, site, choose_endpoints(), seen_)});
  }
}

// Two to four members, with or without a store. One of them is the first store, which never leaves.
std::vector<MachineNumber> ClientPrograms::choose_endpoints() {
  std::vector<MachineNumber> nodes{scenario_.first_program()};
  const auto listens = [](const auto& one) {
    return !one->plan().is_set && !one->plan().is_leaf();
  };
  const auto count =
      std::min<std::size_t>(2 + world_.random.below(3),
                            static_cast<std::size_t>(std::ranges::count_if(machines_, listens)));
  while (nodes.size() < count) {
    const auto node = static_cast<MachineNumber>(
        world_.random.between(scenario_.first_program(), scenario_.nodes - 1));
    if (listens(machines_[node]) && std::ranges::find(nodes, node) == nodes.end())
      nodes.push_back(node);
  }
  std::swap(nodes.front(), nodes[world_.random.below(nodes.size())]);
  return nodes;
}

void ClientPrograms::plan() {
  for (unsigned left = scenario_.client_jobs(); left > 0;) {
    const auto jobs = std::min(left, 1 + static_cast<unsigned>(world_.random.below(6)));
    left -= jobs;
    plan_burst(static_cast<unsigned>(world_.random.below(programs_.size())), jobs);
  }
}

void ClientPrograms::plan_burst(unsigned client, unsigned jobs) {
  Random& random = world_.random;
  const Millis timeout{random.between(1000, 30'000)};
  const bool joins = random.chance(0.8), own_ids = random.chance(0.2);
  MonoTime when = world_.events.now() + Millis{random.between(1, Millis{scenario_.span}.count())};
  // A lookup makes the client connect before the adds, which are joined only while it is online.
  world_.events.at(when - Millis{500}, [this, client] {
    programs_[client].driver->begin({.call = call::GetJob{},
                                     .deadline = world_.events.now() + Millis{500},
                                     .done = [](const Result<Answer>&) {}});
  });
  const bool is_refused = scenario_.full_disks > 0 && random.chance(0.4);
  if (is_refused) {
    world_.events.at(when, [this, client] { lose_refusals(*programs_[client].driver); });
  } else if (random.chance(0.6)) {
    world_.events.at(when + Micros{random.between(-100, 1000)},
                     [this, client] { disturb(*programs_[client].driver); });
  }
  for (unsigned i = 0; i < jobs; ++i) {
    ++programs_[client].open_adds;
    world_.events.at(when, [=, this] { add(client, timeout, joins, own_ids); });
    if (is_refused) when += kBrieflyFull / 2;
    if (random.chance(0.4)) when += Micros{random.between(1, 1000)};
  }
}

void ClientPrograms::disturb(ClientDriver& driver) {
  const MonoTime until = world_.events.now() + Millis{world_.random.between(1, 6000)};
  switch (world_.random.below(4)) {
    case 0: return driver.break_connection();
    case 1: return driver.lose_next_add();
    case 2: return driver.lose_answers_until(until);
    default: return driver.delay_calls_until(until);
  }
}

// The disks are full for the first adds of a burst, and the connection breaks before any answer.
void ClientPrograms::lose_refusals(ClientDriver& driver) {
  for (const auto& machine : machines_) {
    if (!machine->plan().has_store || machine->plan().is_set || !machine->has_room()) continue;
    machine->set_room(false);
    world_.events.after(kBrieflyFull, [full = machine.get()] { full->set_room(true); });
  }
  const MonoTime until = world_.events.now() + 4 * kBrieflyFull;
  driver.lose_answers_until(until);
  world_.events.at(until, [&driver] { driver.break_connection(); });
}

void ClientPrograms::add(unsigned client, Millis timeout, bool joins, bool own_id) {
  JobPlan plan = plan_job_();
  // The World would repeat a job with a planned ID at a machine. The checks need each job on disk.
  plan.id.reset();
  plan.unique.clear();
  plan.level = Level::kDisk;
  if (scenario_.full_disks > 0) {  // After a refusal, only the jobs of one key have an order.
    plan.key = plan.topic + '0';
    plan.not_before = {};
  }
  const Tag tag = world_.ledger.track(std::move(plan)).plan.tag;
  // The Ledger expects an order among the jobs of one adder even at different owners. A client that
  // moves keeps no such order, so each job has an adder of its own until its owner is known.
  world_.ledger.asked(tag, kClientAddresses + tag);
  ledger_.asked(tag);
  call::AddJobs jobs{own_id};
  jobs.jobs.push_back(new_job(world_.ledger.job(tag).plan, machines_.back()->now().wall));
  if (own_id) world_.ledger.job(tag).id = jobs.jobs.front().id = random_id<JobId>(world_.random);
  const auto done = [=, this](const Result<Answer>& answer) { on_answer(client, tag, answer); };
  programs_[client].driver->begin({.call = std::move(jobs),
                                   .deadline = world_.events.now() + timeout,
                                   .done = done,
                                   .joins = joins});
}

void ClientPrograms::on_answer(unsigned client, Tag tag, const Result<Answer>& answer) {
  --programs_[client].open_adds;
  world_.trace.detail(world_.events.now(), "client " + std::to_string(client + 1) + " adds job " +
                                               std::to_string(tag) + ": " +
                                               (answer ? "stored" : answer.error().message));
  if (answer) return acknowledge(client, tag, std::get<Added>(*answer).ids.at(0));
  if (answer.error().code != Code::kOutcomeUnknown) {
    const bool is_refused = promises_no_change(answer.error().code);
    ++seen_[is_refused ? "client adds refused" : "client adds failed otherwise"];
    return is_refused ? world_.ledger.refused(tag) : world_.ledger.unknown(tag);
  }
  const JobId id = job_named_in(answer.error());
  if (world_.plant == Plant::kPresumesStored) return acknowledge(client, tag, id);
  ++seen_["client adds with an unknown outcome"];
  world_.ledger.unknown(tag);
  if (!world_.ledger.job(tag).id) world_.ledger.job(tag).id = id;
  ledger_.outcome_unknown(tag, id);
}

void ClientPrograms::acknowledge(unsigned client, Tag tag, const JobId& id) {
  ++seen_["client adds acknowledged"];
  programs_[client].has_added_since_calm |= world_.calm;
  world_.ledger.added(tag, id, Level::kDisk, true);
  ledger_.acknowledged(client, tag, id);
}

void ClientPrograms::settle() {
  const MonoTime latest = world_.events.now() + kClientsRecoverWithin;
  for (bool all_closed = false; !all_closed;) {
    all_closed = true;
    for (unsigned client = 0; client < programs_.size(); ++client) {
      Program& program = programs_[client];
      if (program.open_adds == 0 && program.has_added_since_calm) {
        program.driver->close();
        continue;
      }
      all_closed = false;
      if (program.open_adds > 0) continue;
      ++program.open_adds;
      add(client, Millis{10'000}, true, false);
    }
    if (world_.events.now() >= latest)
      return world_.ledger.broken(Check::kAllDone, "a client cannot add a job after the faults");
    if (!all_closed) world_.events.run_until(world_.events.now() + kLookAgain);
  }
  await_late_adds();
}

// An add that its client has given up can still be stored, which would disturb the checks at rest.
void ClientPrograms::await_late_adds() {
  for (const Program& program : programs_)
    world_.events.run_until(program.driver->delays_end() + kLookAgain);
  const MonoTime latest = world_.events.now() + kNodesGiveUpWithin;
  while (std::ranges::any_of(machines_, has_pending_calls) && world_.events.now() < latest)
    world_.events.run_until(world_.events.now() + kLookAgain);
}

void ClientPrograms::finish() {
  ledger_.finish();
  seen_["client adds compared for order"] = ledger_.pairs_compared();
}

void ClientPrograms::receive(MachineNumber address, BytesView frame) {
  world_.trace.mix(frame);
  programs_.at(address / kClientAddresses - 1).driver->receive(address, frame);
}

void ClientPrograms::on_killed(MachineNumber machine) {
  for (Program& program : programs_) program.driver->on_killed(machine);
}

}  // namespace headrace::sim
