#include "tools/sim/machine/machine.h"

#include <algorithm>

#include "core/context/remembered_peers.h"
#include "core/job/owner/job_owner.h"
#include "core/base/check.h"
#include "core/base/invariant.h"
#include "core/job_store/numbering.h"
#include "core/store/meta.h"
#include "core/trust/key.h"
#include "headrace/limits/membership.h"
#include "headrace/limits/messages.h"
#include "tools/sim/machine/leaf_connections.h"
#include "tools/sim/machine/process.h"

namespace headrace::sim {
namespace {

constexpr WallTime kEpoch{std::chrono::seconds{1'790'000'000}};
constexpr Nanos kTurn{Micros{5}};
constexpr unsigned kSpins = 2000;  // turns without input within a millisecond

}  // namespace

std::string control_endpoint(MachineNumber machine) { return "c:" + std::to_string(machine); }
std::string data_endpoint(MachineNumber machine) { return "d:" + std::to_string(machine); }
MachineNumber machine_at(const std::string& endpoint) {
  return static_cast<MachineNumber>(std::stoul(endpoint.substr(2)));
}

Machine::Machine(Surroundings world, MachinePlan plan)
    : world_(world),
      plan_(std::move(plan)),
      id_(NodeId::from_halves(0x5EED'0000'0000'0000ULL + 7919 * (plan_.number + 1),
                              world.random.next())),
      shadow_([this](const Shadow::Row* before, std::uint64_t, const Shadow::Row& row) {
        world_.ledger.row_put(plan_.number, before, row);
      }) {
  if (plan_.is_leaf()) id_ = trust::leaf_id({}, plan_.leaf_key);
  if (plan_.has_store) store_ = std::make_unique<MemoryStore>();
  world_.ledger.add_machine(&shadow_, id_);
}

Machine::~Machine() = default;

const Peer* Machine::peer() const { return process_ ? process_->peer.get() : nullptr; }

std::string Machine::named() const { return "m" + std::to_string(plan_.number); }

Now Machine::now() const {
  const auto mono = world_.events.now();
  const auto since = std::chrono::duration_cast<Micros>(mono.time_since_epoch());
  return {mono - suspended_, kEpoch + since + (host_ != nullptr ? host_ : this)->plan_.clock_offset};
}

// --- The process.

Incarnation Machine::next_incarnation() {
  Incarnation last = incarnation_;
  if (store_) last = std::max(last, meta::last_incarnation(*store_->snapshot().value()).value());
  const auto next = meta::next_incarnation(last, now().wall);
  if (store_) {
    WriteBatch batch;
    meta::set_last_incarnation(batch, next);
    HEADRACE_CHECK(store_->write(batch, true));
  }
  return next;
}

void Machine::start() {
  HEADRACE_CHECK(!up());
  if (plan_.is_set || has_retired(*this)) return;
  incarnation_ = next_incarnation();
  begin_process();
}

void Machine::begin_process() {
  ++life_;
  paused_ = leaving_ = false;
  const ProcessContext context{
      .plan = plan_,
      .program = program_,
      .standstill = standstill_,
      .paused = paused_,
      .name = named(),
      .now = [this] { return now(); },
      .input = [this](Input what) { input(std::move(what)); },
      .wake =
          [this] {
            HEADRACE_CHECK(up());
            wake();
          },
      .after =
          [this, life = life_](Nanos delay, std::function<void()> what) {
            world_.events.after(delay, [this, life, what = std::move(what)] {
              if (life == life_ && up()) what();
            });
          },
      .tell = [this](const std::string& what) { tell(what); }};
  process_ = std::make_unique<Process>(DiskThreads(world_, context, store_.get(), shadow_, lodging_),
                                       JobHandlers(world_, context));
  world_.trace.line(world_.events.now(), named() + " starts as " + std::to_string(incarnation_));
  PeerConfig config;
  config.id = id_;
  config.incarnation = incarnation_;
  config.seed = world_.random.next();
  config.name = plan_.is_set ? kSetName : named();
  config.leaf_key = plan_.leaf_key;
  if (!plan_.is_leaf()) {
    config.control_endpoint = control_endpoint(address_);
    config.data_endpoint = data_endpoint(address_);
  }
  config.seeds = plan_.seeds;
  config.owner = plan_.owner;
  config.has_store = store_ != nullptr;
  config.jobs = plan_.jobs;
  // In some incarnations, even small adds are staged.
  if (config.seed % 2 == 0) config.jobs.slice_jobs = 1;
  config.parallel = plan_.parallel;
  config.reopened = reopened_;
  config.place = place();
  config.moved = moved_;
  config.is_replica_set = plan_.is_set;
  if (plan_.is_set) config.tags["replica_set"] = kSetName;
  config.replicas = tenant_;
  if (tenant_ != nullptr) config.hosted = tenant_->hosted();
  std::unique_ptr<Snapshot> snapshot;
  if (store_) {
    // The host of a set's node has done that through the log.
    HEADRACE_CHECK(plan_.is_set || job::renumber_if_moved(*store_, config.place, config.moved, world_.random));
    snapshot = std::move(*store_->snapshot());
    config.remembered = RememberedPeers::read(*snapshot).endpoints();
  }
  const wire::FrameHead to_self{wire::kProtocolVersion,
                                wire::cluster_hash(config.cluster),
                                id_,
                                incarnation_,
                                id_,
                                incarnation_};
  for (auto& mail : process_->own) mail = std::make_unique<wire::FrameBuilder>(to_self);
  if (kept_event_program_) kept_event_program_->plane().restart(incarnation_);
  process_->event_program = kept_event_program_
                                ? std::exchange(kept_event_program_, nullptr)
                                : std::make_shared<EventProgram>(world_, context, id_, incarnation_);
  process_->peer = std::make_unique<Peer>(std::move(config), event_program().plane());
  const auto opened = process_->peer->open(now(), snapshot.get());
  HEADRACE_CHECK(opened.has_value());
  snapshot.reset();
  reopened_ = false;
  if (consumes_) {
    for (const auto& consumer : plan_.consumers) {
      const auto number = process_->peer->add_consumer(
          now(), {TopicPattern::parse(consumer.topics).value(), consumer.parallel, consumer.marks, plan_.pausable, true});
      process_->consumers.try_emplace(number);
      process_->handlers.add_consumer(number, consumer.parallel);
    }
  }
  if (store_ && !store_->room()) process_->peer->set_room(false);
  if (tenant_ != nullptr) tenant_->started();
  if (program_ != nullptr) program_->started(plan_.number);
  wake();
}

void Machine::end_process(bool power) {
  if (!up()) return;
  world_.trace.line(world_.events.now(), named() + (power ? " loses power" : " is killed"));
  world_.ledger.process_ended(plan_.number, power);
  if (!kept_event_program_) world_.event_ledger.program_ended(plan_.number);
  // A process that opens anew keeps its listeners, but closes the links that it has dialled.
  if (!kept_event_program_ || plan_.is_leaf()) world_.leaf_connections.process_ended(*this, power);
  process_->disk.interrupt(power);
  ++life_;
  process_.reset();
  paused_ = false;
  if (plan_.is_set) return;  // open_at() does the rest
  if (tenant_ != nullptr) tenant_->ended(power);
  if (store_ && power) {
    store_->crash(world_.random);
    shadow_.rebuild(*store_->snapshot().value());
  } else if (store_) {
    store_->reopen();
  }
  if (store_) world_.ledger.reopened(plan_.number);
  if (program_ != nullptr) program_->ended(plan_.number, power);
}

void Machine::crash(bool power) { plan_.is_set && up() ? lodging_->crash(power) : end_process(power); }
void Machine::kill() { crash(false); }
void Machine::lose_power() { crash(true); }

void Machine::pause() {
  if (!up() || paused_) return;
  world_.trace.line(world_.events.now(), named() + " stands still");
  world_.ledger.stands_still(plan_.number);
  paused_ = true;
  process_->paused_at = world_.events.now();
  if (tenant_ != nullptr) tenant_->paused();
}

void Machine::suspend() {
  if (!up() || paused_) return;
  pause();
  process_->is_suspended = true;
}

void Machine::resume(bool told) {
  if (!paused_) return;
  world_.trace.line(world_.events.now(), named() + " goes on");
  world_.ledger.out_of_touch(plan_.number);
  paused_ = false;
  const Nanos absence = world_.events.now() - process_->paused_at;
  if (std::exchange(process_->is_suspended, false)) {
    suspended_ += absence;
    if (world_.plant != Plant::kIgnoresSuspends) process_->peer->on_suspend(absence);
  } else if (told) {
    process_->held_up += absence;
  }
  process_->handlers.end_due_runs();
  if (tenant_ != nullptr) tenant_->resumed(told);
  wake();
}

void Machine::set_standstill(Standstill kind) {
  standstill_ = {kind, kNever};
  if (!up() || kind != Standstill::kNone) return;
  let_hanging_end();
  if (store_) process_->disk.begin_commit();
}

void Machine::stop_consuming() {
  if (!up()) return;
  world_.trace.line(world_.events.now(), named() + " stops consuming");
  consumes_ = false;
  input([](Peer& peer, const Now& at) { peer.stop_consuming(at); });
}

void Machine::leave() {
  if (!up()) return;
  world_.trace.line(world_.events.now(), named() + " leaves");
  input([this](Peer& peer, const Now& at) {
    peer.leave(at);
    leaving_ = true;
  });
}

// --- The loop.

void Machine::receive(wire::Lane lane, const std::shared_ptr<const Bytes>& frame) {
  if (!up()) return;
  world_.trace.mix(plan_.number);
  world_.trace.mix(*frame);
  if (world_.plant == Plant::kGarblesFrames && world_.random.chance(0.02)) {
    const auto cut = std::make_shared<const Bytes>(frame->substr(0, frame->size() - 1));
    return input(
        [lane, cut](Peer& peer, const Now& at) { peer.on_frame(at, lane, {}, *cut, cut); });
  }
  input([lane, frame](Peer& peer, const Now& at) {
    peer.on_frame(at, lane, {}, *frame, frame);
  });
}

void Machine::receive_from_client(const Bytes& route, wire::Lane lane,
                                  const std::shared_ptr<const Bytes>& frame) {
  if (!up()) return;
  world_.trace.mix(*frame);
  input([route, lane, frame](Peer& peer, const Now& at) { peer.on_frame(at, lane, route, *frame, frame); });
}

void Machine::connection_closed(const Bytes& route, Nanos seen_after) {
  input_soon(seen_after, [this, route](Peer& peer, const Now& at) {
    tell("sees the end of " + route);
    peer.on_connection_closed(at, route);
  });
}

// A leaf probes no ports.
void Machine::refused(const NodeId& node) {
  if (!up() || plan_.is_leaf()) return;
  input([node](Peer& peer, const Now& at) { peer.on_refused(at, node); });
}

void Machine::input(Input what) {
  process_->inputs.push_back(std::move(what));
  wake();
}

void Machine::input_soon(Nanos delay, Input what) {
  world_.events.after(delay, [this, life = life_, what = std::move(what)]() mutable {
    if (life == life_ && up()) input(std::move(what));
  });
}

void Machine::wake() {
  if (paused_ || process_->turn_due) return;
  process_->turn_due = true;
  world_.events.after(kTurn, [this, life = life_] {
    if (life != life_ || !up()) return;
    process_->turn_due = false;
    if (!paused_ && (!plan_.is_set || lodging_->has_lease())) turn();
  });
}

void Machine::turn() {
  ++turns_;
  Process& process = *process_;
  Peer& peer = *process.peer;
  const auto at = now();
  if (process.held_up > Nanos{0}) peer.held_up(at, std::exchange(process.held_up, Nanos{0}));
  std::vector<std::shared_ptr<const Bytes>> own[2];
  for (unsigned lane = 0; lane < 2; ++lane) {
    while (!process.own[lane]->empty()) {
      own[lane].push_back(std::make_shared<const Bytes>(process.own[lane]->take()));
    }
    for (const auto& frame : own[lane]) {
      peer.on_frame(at, static_cast<wire::Lane>(lane), {}, *frame, frame);
    }
  }
  auto inputs = std::move(process.inputs);
  process.inputs.clear();
  for (auto& what : inputs) what(peer, at);
  watch_for_spin(!inputs.empty() || !own[0].empty() || !own[1].empty());
  if (at.mono >= peer.next_timer(at) && !misses_timers()) peer.tick(at);
  flush_events();
  if (world_.plant == Plant::kTalksAtRest) last_job_mail_ = at.mono;
  const auto life = life_;
  carry_out(peer.end_turn(at));
  if (life != life_ || !up()) return;
  check_marks();
  check_invariants();
  set_timer();
}

void Machine::watch_for_spin(bool had_input) {
  Process& process = *process_;
  if (had_input || world_.events.now() - process.idle_since > Millis{1}) {
    process.idle_turns = 0;
    process.idle_since = world_.events.now();
  } else if (++process.idle_turns == kSpins) {
    world_.ledger.broken(Check::kProtocol, named() + " goes round and round without input");
  }
}

bool Machine::misses_timers() const {
  // The first jobs show that the set has formed.
  return world_.plant == Plant::kMissesTimers && plan_.is_set && !world_.calm && world_.ledger.dispatches() > 0;
}

void Machine::set_timer() {
  const auto next = std::min(process_->peer->next_timer(now()), event_program().plane().next_timer());
  if (next == kNever || misses_timers()) return;
  const auto number = ++process_->timer;
  world_.events.at(next + suspended_, [this, life = life_, number] {
    if (life == life_ && up() && process_->timer == number) wake();
  });
}

void Machine::check_marks() {
  const auto& intake = process_->peer->intake();
  if (!consumes_) return;  // stopped: it may have let go of its consumers
  for (auto& [number, consumer] : process_->consumers) {
    const auto occupancy = intake.occupancy(number);
    auto high = intake.marks(number).high;
    if (world_.plant == Plant::kHalvesMarks) high /= 2;
    // A mark may be lowered at the end of a turn that filled the window under the one before.
    world_.ledger.holds(plan_.number, occupancy, consumer.occupancy, std::max(high, consumer.high));
    consumer.high = high;
    consumer.occupancy = occupancy;
  }
}

void Machine::check_invariants() {
  // The check walks all leaves, so a store with many leaves checks a sample of its turns.
  constexpr std::size_t kLeavesPerCheck = 16;
  if (process_->broke_invariant || turns_ % (1 + process_->peer->live_leaves() / kLeavesPerCheck) != 0) return;
  if (world_.plant == Plant::kMiscountsLaneSets && store_) {
    auto& owner = const_cast<job::JobOwner&>(*process_->peer->owner());
    ++const_cast<job::Queue&>(owner.queue(owner.queues().all().begin()->second)).lane_sets;
  }
  world_.ledger.evaluated({Check::kInvariants, Check::kProtocol});
  try {
    process_->peer->invariants();
    event_program().plane().invariants();
  } catch (const BrokenInvariant& broken) {
    process_->broke_invariant = true;
    world_.ledger.broken(Check::kInvariants,
                         named() + ", turn " + std::to_string(turns_) + ": " + broken.what());
  }
}

bool Machine::is_writing() const { return up() && !process_->disk.idle(); }

bool Machine::idle() const {
  if (!up()) return true;
  const auto& process = *process_;
  const auto* owner = process.peer->owner();
  if (owner != nullptr && (owner->counts().active > 0 || owner->counts().waiting > 0)) {
    return false;
  }
  for (const auto& load : process.peer->intake().loads()) {
    if (load.held > 0) return false;  // its window is not whole again
  }
  const auto& retired = world_.ledger.retired;
  const job::JobIntake& intake = process.peer->intake();
  return (retired.empty() ? process.peer->idle() : intake.running() == 0 && intake.owners().awaits_only(retired)) &&
         process.handlers.idle() && process.calls.empty() &&
         process.disk.idle();
}

// --- Calls.

void Machine::add(const std::vector<Tag>& tags, Nanos patience, bool look_up, Answered answered) {
  HEADRACE_CHECK(up());
  const auto call = ++last_call_;
  process_->calls.emplace(call, std::move(answered));
  for (const auto tag : tags) world_.ledger.asked(tag, plan_.number);
  input([this, call, tags, patience, look_up](Peer& peer, const Now& at) {
    call::AddJobs add{look_up};
    for (const auto tag : tags) add.jobs.push_back(new_job(world_.ledger.job(tag).plan, at.wall));
    // Half of the groups stand for single adds that the node's loop has joined.
    const auto has_key = [](const NewJob& job) { return !job.extras->unique.empty(); };
    add.joined = tags.size() > 1 && tags.front() % 2 == 0 && std::ranges::none_of(add.jobs, has_key) &&
                 call::bytes_of(add) < (1 << 20);
    if (world_.plant == Plant::kForgetsKeys) add.jobs.front().extras = {};
    const auto deadline = patience == Nanos::max() ? kNever : at.mono + patience;
    peer.ask(at, call, std::move(add), deadline);
  });
}

void Machine::request(call::Any question, Answered answered, Nanos patience) {
  const auto call = ++last_call_;
  process_->calls.emplace(call, std::move(answered));
  input([call, question = std::move(question), patience](Peer& peer, const Now& at) {
    peer.ask(at, call, question, at.mono + patience);
  });
}

void Machine::change(const std::string& name, const Bytes& value, Nanos patience,
                     Answered answered) {
  if (world_.plant == Plant::kForgetsChanges && world_.random.chance(0.1)) {
    return answered(Answer(SettingChanged{1'000'000 + ++last_call_, id_}));
  }
  request(call::ChangeSetting{{}, name, value.empty() ? std::nullopt : std::optional(value)},
          std::move(answered), patience);
}

}  // namespace headrace::sim
