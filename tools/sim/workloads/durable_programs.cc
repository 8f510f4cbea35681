#include "tools/sim/workloads/durable_programs.h"

#include "core/base/random_id.h"
#include "core/outbox/registrations.h"
#include "headrace/limits/messages.h"

namespace headrace::sim {
namespace {

constexpr std::array kDurableTopics{"order.a", "order.b", "order.c"};
// Only the fickle registrations match these.
constexpr std::array kStrayTopics{"stray.a", "stray.b"};
constexpr unsigned kStaying = 4, kFickle = 2;  // registrations
constexpr std::chrono::minutes kDrainTime{8};  // less than ids are remembered

}  // namespace

DurablePrograms::DurablePrograms(Surroundings world, const Scenario& scenario,
                                 const std::vector<std::unique_ptr<Machine>>& machines,
                                 std::function<JobPlan()> plan_job)
    : world_(world),
      scenario_(scenario),
      machines_(machines),
      plan_job_(std::move(plan_job)),
      ledger_(world.ledger, world.events, world.trace, plan_),
      sites_(machines.size()) {
  Random& random = world_.random;
  for (const auto& one : machines_) {
    one->set_program(*this);
    if (one->plan().has_store) ledger_.add_store(one->id());
  }
  const auto first = some_store();
  for (unsigned i = 0; i < kStaying + kFickle; ++i) {
    // Each name stands at two nodes. The first takes all orders, and the last all events.
    // With latecomers the first store has none, and always runs.
    // The node of a replica set has none either.
    const auto hosts = scenario_.owners - scenario_.latecomers;
    const auto at = scenario_.latecomers > 0 || scenario_.has_set() ? 1 + (first + i) % (hosts - 1)
                                                                    : (first + i) % hosts;
    Destination to{at, "r" + std::to_string(i / 2), {}, i >= kStaying};
    to.record.wanted = {i == 0 || random.chance(0.5) ? "order.>" : kDurableTopics[random.below(2)],
                        true};
    if (i == kStaying && random.chance(0.5)) to.record.wanted.topic = kStrayTopics[0];
    if (i + 1 == kStaying + kFickle) to.record.wanted.topic = ">";
    DurableOptions& options = to.record.options;
    options.max_attempts = 1 + static_cast<unsigned>(random.below(4));
    options.backoff = up_to(300);
    options.freeze = random.chance(0.1);
    if (random.chance(0.3)) options.keep_sent = up_to(20'000);
    if (scenario_.restores > 0 && random.chance(0.4)) options.expires = Millis{1000} + up_to(5000);
    plan_.destinations.push_back(std::move(to));
  }
}

MachineNumber DurablePrograms::some_store() const {
  return static_cast<MachineNumber>(world_.random.below(scenario_.owners));
}

void DurablePrograms::sometimes(unsigned times, const std::function<void()>& what) {
  for (unsigned i = 0; i < times; ++i)
    world_.events.after(up_to(Millis{scenario_.span}.count()), what);
}

// --- The course of a run.

void DurablePrograms::prepare() {
  if (scenario_.latecomers > 0) run_latecomers_early();
  const auto knows = [this](const auto& one) {
    if (!one->plan().has_store || is_latecomer(one->plan().number)) return true;
    const auto records = stored_records(*one);
    const auto durable = [](const auto& record) {
      return record.first.starts_with(outbox::kDurableRecords);
    };
    return ledger_.story(one->plan().number).unsure.empty() &&
           std::ranges::count_if(records.all(), durable) == kStaying;
  };
  const auto latest = world_.events.now() + kDrainTime;
  while (!std::ranges::all_of(machines_, knows)) {
    if (world_.events.now() > latest)
      return world_.ledger.broken(Check::kRecordsAgree, "durable registrations stay unknown");
    world_.events.run_until(world_.events.now() + Millis{500});
  }
  prepared_ = true;
  world_.ledger.evaluated({Check::kRecordsAgree});
}

void DurablePrograms::plan() {
  if (scenario_.latecomers > 0) plan_latecomers();
  for (const auto& to : plan_.destinations) {
    if (to.fickle) declare_soon(to, up_to(10'000));
  }
  const auto anybody = [this] {
    return static_cast<MachineNumber>(world_.random.below(machines_.size()));
  };
  sometimes(scenario_.publishes, [this, anybody] {
    const auto caller = anybody();
    for (auto left = world_.random.chance(0.2) ? 5 : 1; left > 0; --left)
      world_.events.after(Micros{world_.random.below(600)}, [this, caller] { publish(caller, 0); });
  });
  // The first store is never restored, which the checkers of jobs know nothing of.
  sometimes(scenario_.jobs, [this, anybody] {
    publish(scenario_.restores > 0 ? 0 : anybody(), 1 + world_.random.below(2));
  });
  plan_faults();
}

void DurablePrograms::drain() {
  const auto latest = world_.events.now() + kDrainTime;
  // A store that was restored last is held for ten seconds.
  for (int quiet = 0; quiet < (scenario_.restores > 0 ? 12 : 3);) {
    auto waits = ledger_.undrained();
    if (repeats_ > 0 || std::ranges::any_of(plan_.bundles, &Bundle::open)) waits = "a call";
    if (world_.events.now() > latest)
      return world_.ledger.broken(Check::kDrains,
                                  waits + " still waits after minutes without faults");
    quiet = waits.empty() ? quiet + 1 : 0;
    // Only those that are paused: any other has to move by itself.
    for (MachineNumber at = 0; at < scenario_.owners; ++at) {
      for (const auto& [name, line] : ledger_.story(at).lines) {
        if (line.head.paused)
          operate(at, How::kResume,
                  name.name + (name.node.is_zero() ? "/inbox" : "@" + name.node.hex()));
      }
    }
    world_.events.run_until(world_.events.now() + Millis{1000});
  }
}

void DurablePrograms::finish() {
  for (MachineNumber at = 0; at < scenario_.owners; ++at)
    ledger_.finish(at, *machine(at).snapshot());
}

void DurablePrograms::started(MachineNumber at) {
  for (const auto& to : plan_.destinations) {
    if (to.at == at && (prepared_ || !to.fickle))
      declare_soon(to, up_to(prepared_ && world_.random.chance(to.fickle ? 0.7 : 0.1) ? 8000 : 5));
  }
  if (prepared_ && world_.random.chance(0.5)) publish(at, 0);  // before it has met anybody
}

void DurablePrograms::ended(MachineNumber at, bool power) {
  ++sites_[at].life;
  for (Bundle& bundle : plan_.bundles) {
    bundle.may_be_lost |= power && bundle.owner == at && bundle.level == Level::kOs &&
                          !ledger_.story(at).taken.contains(bundle.events.front());
  }
  if (at < scenario_.owners) ledger_.ended(at, *machine(at).snapshot());
  for (std::size_t i = 0; i < plan_.bundles.size(); ++i) {
    Bundle& bundle = plan_.bundles[i];
    if (bundle.caller == at && std::exchange(bundle.open, false)) ask_soon(i);
  }
}

// --- Registrations.

void DurablePrograms::declare_soon(const Destination& destination, Nanos delay) {
  delay += std::max(declare_from_ - world_.events.now(), Nanos{0});
  world_.events.after(delay, [this, &to = destination, life = sites_[destination.at].life] {
    if (life != sites_[to.at].life || !machine(to.at).up()) return;
    machine(to.at).request(
        call::Declare{to.name, to.record}, [this, &to](const Result<Answer>& answer) {
          answer ? machine(to.at).attend(to.name, true) : declare_soon(to, Millis{500});
        });
  });
}

void DurablePrograms::removed(MachineNumber at, const std::string& name) {
  machine(at).attend(name, false);
  for (const auto& to : plan_.destinations) {
    if (to.at != at || to.name != name) continue;
    if (!to.fickle)
      world_.ledger.broken(Check::kRowsKept, name + " has ended, and nobody removed it");
    declare_soon(to, up_to(8000));
  }
}

void DurablePrograms::handle(MachineNumber at, const HandleRows& rows) {
  if (planted(Plant::kHangsCallbacks)) return;
  const Destination& first = plan_.destinations.front();
  std::uint64_t count = 0;
  std::optional<std::string> error;
  for (wire::Reader in(rows.rows); !in.at_end(); ++count) {
    const auto row = in.bin(rows.rows.size());
    const RowPlan& plan = plan_.events.at(EventRow::id_of(row).low());
    if (plan.poison && at == first.at && rows.name == first.name)
      return crash_soon(at, up_to(5), false);
    if (count > 0 && world_.random.chance(0.05)) break;  // its time is over
    if (planted(Plant::kSkipsCallbacks)) continue;
    const auto failed = count == 0 ? rows.failed : 0;
    const bool succeeds = failed >= plan.fails || world_.random.chance(0.2);
    ledger_.called(at, rows.name, row, failed, succeeds);
    if (planted(Plant::kRepeatsCallbacks)) break;
    if (succeeds && !planted(Plant::kInventsFailures)) continue;
    error = "it raises";
    break;
  }
  const Nanos took = world_.random.chance(0.05) ? up_to(800) : Micros{world_.random.below(500)};
  machine(at).rows_handled(took, rows.name, count, error);
}

// --- Publishing.

Bundle& DurablePrograms::make_bundle(MachineNumber caller, std::uint64_t events,
                                     std::uint64_t jobs) {
  Random& random = world_.random;
  const auto& named = machine(caller).plan().owner;
  Bundle bundle{.caller = caller,
                .owner = scenario_.has_set() ? 0
                         : named.empty()     ? caller
                                             : machine_at(named),
                .born = world_.events.now()};
  bundle.at_latecomer = is_latecomer(bundle.owner);
  while (bundle.events.size() < events) {
    const Serial serial = bundle.events.emplace_back(plan_.events.size());
    // Most ids count up, as those that a node makes.
    RowPlan plan{EventId::from_halves(random.chance(0.8) ? 1 : random.next(), serial),
                 plan_.bundles.size()};
    plan.event.topic = kDurableTopics[random.below(kDurableTopics.size())];
    const auto bytes = random.chance(0.001) ? limits::kChunkBytes + 1
                                            : random.below(random.chance(0.01) ? 70'000 : 100);
    plan.event.payload = Bytes(bytes, static_cast<char>('a' + serial % 26));
    const bool is_stray = random.chance(0.15);
    if (is_stray) plan.event.topic = kStrayTopics[random.below(kStrayTopics.size())];
    if (!is_stray && random.chance(0.1))
      plan.event.require = random.chance(0.1) ? kStaying + kFickle + 1 : 1;
    // Only such an event is lost if its store routes it without knowing the registrations.
    if (!is_stray && !plan.event.require && bundle.at_latecomer && serial % 2 == 0)
      plan.event.require = 0;
    if (random.chance(0.08)) plan.fails = 1 + static_cast<unsigned>(random.below(4));
    plan.poison = random.chance(0.001);
    plan_.events.push_back(std::move(plan));
  }
  while (bundle.jobs.size() < jobs) {
    auto job = plan_job_();
    job.id = random_id<JobId>(random);
    const Tag tag = bundle.jobs.emplace_back(world_.ledger.track(std::move(job)).plan.tag);
    bundles_[tag] = plan_.bundles.size();
  }
  return plan_.bundles.emplace_back(std::move(bundle));
}

Bytes DurablePrograms::items_of(const Bundle& bundle) const {
  Bytes items;
  auto events = bundle.events;
  if (planted(Plant::kSwapsRows)) std::ranges::reverse(events);
  if (events.size() > 1 && planted(Plant::kSplitsBundles)) events.pop_back();
  for (const auto serial : events)
    HEADRACE_CHECK(append_item(items, plan_.events[serial].event, plan_.events[serial].id));
  for (const auto tag : bundle.jobs) {
    auto job = new_job(world_.ledger.job(tag).plan, machine(bundle.caller).now().wall);
    call::Put::whole(items, job);
  }
  return items;
}

Bytes DurablePrograms::outputs(const job::HeldJob& job, bool succeeds) {
  const Tag tag = tag_of(job.params);
  if (!bundles_.contains(tag)) return {};  // A client has added this job.
  const Bundle& origin = plan_.bundles[bundles_.at(tag)];
  ledger_.ran(origin);
  if (origin.parent != 0) return {};
  Bundle& bundle = make_bundle(origin.owner, 1 + tag % 2, world_.random.below(2));
  bundle.parent = tag;
  // Outputs cannot wait for the shared records. So a latecomer may refuse `require=1`, which fails
  // the attempt, and the ledger cannot foresee that.
  for (const Serial one : bundle.events) {
    auto& require = plan_.events[one].event.require;
    if (bundle.at_latecomer && require == 1U) require.reset();
  }
  const auto asks_too_much = [this](Serial one) { return plan_.events[one].event.require > 1U; };
  bundle.refused = !succeeds || std::ranges::any_of(bundle.events, asks_too_much);
  if (succeeds && bundle.refused) world_.ledger.outputs_refused(job.token);
  return items_of(bundle);
}

void DurablePrograms::publish(MachineNumber caller, std::uint64_t jobs) {
  if (world_.calm || !machine(caller).up() || machine(caller).paused()) return;
  if (machine(caller).plan().is_set) return;
  Bundle& bundle =
      make_bundle(caller, world_.random.chance(0.8) ? 1 : 2 + world_.random.below(4), jobs);
  if (jobs == 0 && world_.random.chance(0.2)) bundle.level = Level::kOs;
  bundle.of_table = world_.random.chance(0.7);
  ask(plan_.bundles.size() - 1);
}

void DurablePrograms::ask(std::size_t number) {
  const auto answered = [this, number](const Result<Answer>& answer) {
    Bundle& bundle = plan_.bundles[number];
    bundle.open = false;
    if (world_.trace.written()) {
      world_.trace.detail(world_.events.now(), "m" + std::to_string(bundle.caller) +
                                                   " hears of event " +
                                                   std::to_string(bundle.events.front()) + ": " +
                                                   (answer ? "stored" : answer.error().message));
    }
    if (answer) {
      bundle.acknowledged = world_.events.now();
      return ledger_.acknowledged(bundle, std::get<Committed>(*answer));
    }
    if (answer.error().code == Code::kOutcomeUnknown) return ask_soon(number);
    bundle.refused = bundle.asks == 1;
  };
  Bundle& asked = plan_.bundles[number];
  if (!machine(asked.caller).up()) return ask_soon(number);
  asked.open = true;
  if (world_.trace.written()) {
    world_.trace.detail(world_.events.now(), "m" + std::to_string(asked.caller) +
                                                 " publishes event " +
                                                 std::to_string(asked.events.front()) + " at m" +
                                                 std::to_string(asked.owner));
  }
  call::Transact call{++asked.asks > 1, asked.level, items_of(asked)};
  call.keeps_unmatched = asked.of_table;
  machine(asked.caller).request(std::move(call), answered, up_to(8000));
}

// After an unknown outcome. Some programs give up.
void DurablePrograms::ask_soon(std::size_t number) {
  if (world_.random.chance(0.05)) return;
  ++repeats_;
  world_.events.after(up_to(2000), [this, number] {
    --repeats_;
    ask(number);
  });
}

}  // namespace headrace::sim
