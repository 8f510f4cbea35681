#include "tools/sim/replica_set/replica_host.h"

#include "core/base/check.h"
#include "core/base/invariant.h"
#include "core/job_store/numbering.h"
#include "core/replica/founding.h"
#include "core/replica/phase_rules.h"
#include "core/store/meta.h"

namespace headrace::sim {
namespace {

// Reads a store, but collects the writes in a batch for the log.
class ProposingStore final : public Store {
 public:
  ProposingStore(Store& store, WriteBatch& batch) : store_(store), batch_(batch) {}

  Result<void> write(const WriteBatch& batch, bool /*sync*/) override {
    batch_.append(batch);
    return {};
  }
  Result<std::unique_ptr<Snapshot>> snapshot() override { return store_.snapshot(); }
  Result<StoreStats> stats() override { return store_.stats(); }
  bool room() const override { return store_.room(); }

 private:
  Store& store_;
  WriteBatch& batch_;
};

}  // namespace

ReplicaHost::ReplicaHost(const Surroundings& world, Machine& machine, Machine& node, Hooks hooks)
    : world_(world),
      machine_(machine),
      node_(node),
      hooks_(std::move(hooks)),
      disk_(world, reports()),
      fixed_port_(world.random.chance(0.3)) {
  machine_.set_tenant(*this);
}

ReplicaDisk::Reports ReplicaHost::reports() {
  using replica::Replica;
  return {.committed =
              [this](CommitNumber written, CommitNumber synced) {
                input([=](Replica& one, const Now& now) { one.on_commit(now, written, synced); });
              },
          .read =
              [this](const Continuation& then) {
                input([then](Replica& one, const Now& now) { one.on_read(now, then); });
              },
          .copied = [this] { input([](Replica& one, const Now& now) { one.on_copied(now); }); },
          .reopen =
              [this] {
                hooks_.count("replicas reopened after a copy or a failed write");
                close_replica(false);
                open_replica();
              }};
}

void ReplicaHost::tell(const std::string& what) const {
  world_.trace.line(world_.events.now(), "m" + std::to_string(machine_.plan().number) + " " + what);
}

// --- The replica.

void ReplicaHost::found(std::vector<replica::Member> hosts) {
  disk_.replace(std::make_shared<MemoryStore>());
  auto config = replica::found_set(*store(), world_.random, kSetName, std::move(hosts)).value();
  config.set = node_.id();  // The checkers have known that ID from the start.
  WriteBatch batch;
  replica::put_row(batch, replica::ConfigRow{config});
  HEADRACE_CHECK(store()->write(batch, true));
  open_replica();
}

void ReplicaHost::lose_replica() {
  HEADRACE_CHECK(!machine_.up());
  tell("loses its replica");
  disk_.replace(nullptr);
}

void ReplicaHost::open_replica() {
  replica::Options options{machine_.id(), disk_.place(), world_.random.next()};
  if (world_.random.chance(0.5)) {  // A short run then needs pieces, pages and copies.
    options.piece_bytes = 4096;
    options.page_bytes = 8192;
    options.log_bytes = 16384;
  }
  replica_ = std::make_unique<replica::Replica>(std::move(options));
  if (store()) {
    const auto opened = replica_->open(machine_.now(), *store()->snapshot().value());
    HEADRACE_CHECK(opened.has_value());
    id_ = replica_->context().ballot.id;
  } else {
    replica_->open_blank(machine_.now(), remembered_);
  }
  wake();
}

void ReplicaHost::close_replica(bool power) {
  close_node(power);
  disk_.stop(power);
  replica_.reset();
  inputs_.clear();
}

void ReplicaHost::on_ending(const replica::Ending& ending) {
  tell("ends its replica: " + ending.text);
  const bool rebuilds = ending.why == replica::Ending::Why::kDamaged;
  hooks_.count(rebuilds ? "replicas given up" : "hosts that left");
  close_replica(false);
  disk_.replace(nullptr);
  rebuilds ? open_replica() : remember({});
}

void ReplicaHost::remember(std::optional<replica::Config> config) {
  const auto before = hosted();
  remembered_ = std::move(config);
  if (hosted() == before) return;
  tell(hosted() ? "uses the set" : "no longer uses the set");
  machine_.set_hosted(hosted());
}

std::optional<HostedSet> ReplicaHost::hosted() const {
  if (!remembered_ || !replica::hosts_use_set(remembered_->phase) || has_retired_) return {};
  if (world_.plant == Plant::kLeavesSetEarly && remembered_->phase != replica::Phase::kActive)
    return {};
  if (remembered_->find(machine_.id()) == nullptr) return {};
  return HostedSet{remembered_->set, remembered_->name};
}

// --- The host's process.

void ReplicaHost::started() {
  if (store() || remembered_) open_replica();
}

void ReplicaHost::ended(bool power) { close_replica(power); }

void ReplicaHost::paused() {
  if (runs_node()) node_.pause();
}

void ReplicaHost::resumed(bool told) {
  if (runs_node()) node_.resume(told);
  wake();
}

void ReplicaHost::receive(const NodeId& from, wire::Reader& in) {
  if (!replica_) open_replica();
  replica_->receive(machine_.now(), from, in);
  wake();
}

call::ReplicaView ReplicaHost::view() const {
  return replica_ ? replica_->view() : call::ReplicaView{};
}

Result<void> ReplicaHost::change(const call::ChangeReplicas& /*call*/) {
  return fail(Code::kInvalid, "simulated operators use ReplicaHost::command()");
}

void ReplicaHost::on_retired(const NodeId& set) {
  if (set != node_.id() || std::exchange(has_retired_, true)) return;
  if (!may_retire_)
    world_.ledger.broken(Check::kSetServes, "the set has retired, and nobody dissolved it");
  world_.events.after(Micros{5}, [this] {
    if (machine_.up()) machine_.set_hosted(hosted());
  });
}

void ReplicaHost::command(const Input& what) {
  what(*replica_, machine_.now());
  turn();
}

// --- The loop.

void ReplicaHost::input(Input what) {
  inputs_.push_back(std::move(what));
  wake();
}

void ReplicaHost::wake() {
  if (std::exchange(turn_due_, true)) return;
  world_.events.after(Micros{5}, [this] {
    turn_due_ = false;
    if (replica_ && is_running()) turn();
  });
}

void ReplicaHost::turn() {
  const Now now = machine_.now();
  for (const Input& what : std::exchange(inputs_, {})) what(*replica_, now);
  replica_->set_room(machine_.has_room());
  advance_dissolution();
  auto output = replica_->end_turn(now);
  try {
    replica_->invariants();
  } catch (const BrokenInvariant& broken) {
    world_.ledger.broken(Check::kInvariants, std::string("a replica: ") + broken.what());
  }
  for (const Note& note : output.notes) tell("notes: " + note.text);
  tend_node();
  disk_.carry_out(output);
  machine_.send(std::move(output.sends));
  if (const auto ending = replica_->ending()) return on_ending(*ending);
  if (const auto* config = replica_->config(); config != nullptr && *config != remembered_)
    remember(*config);

  const MonoTime next = replica_->next_timer();
  if (next == kNever || (timer_ > now.mono && timer_ <= next)) return;
  timer_ = next;
  world_.events.at(next, [this, next] {
    if (timer_ == next) wake();
  });
}

// --- The set's node.

bool ReplicaHost::has_lease() const {
  if (world_.plant == Plant::kIgnoresLease) return true;
  const auto lease = replica_ ? replica_->lease() : std::nullopt;
  return lease && lease->term == term_ && world_.events.now() < lease->until;
}

void ReplicaHost::tend_node() {
  if (!has_lease()) close_node();
  const auto lease = replica_->lease();
  if (!lease || replica_->config()->phase == replica::Phase::kForming) return;
  if (std::exchange(term_, lease->term) != lease->term) close_node();
  if (!runs_node() && may_retire_ && !meta::retired(*store()->snapshot().value()).value().empty()) {
    hooks_.found_retired();
    if (!dissolution_.has_retired()) wake();
    return dissolution_.on_retired();
  }
  if (!runs_node()) return open_node();
  CommitNumber done = 0;
  for (; !proposed_.empty() && proposed_.front().first <= replica_->applied();
       proposed_.pop_front())
    done = proposed_.front().second;
  if (done != 0) node_.committed(done);
  if (std::exchange(room_, replica_->has_room()) != replica_->has_room()) node_.set_room(room_);
}

void ReplicaHost::open_node() {
  if (world_.plant == Plant::kWaitsForCalm && node_.host() != nullptr && !world_.calm) return;
  const Now now = machine_.now();
  if (!opening_) {
    const auto last = meta::last_incarnation(*store()->snapshot().value()).value();
    const auto next = meta::next_incarnation(std::max(last, node_.incarnation()), now.wall);
    WriteBatch batch;
    meta::set_last_incarnation(batch, next);
    ProposingStore log(*store(), batch);
    HEADRACE_CHECK(job::renumber_if_moved(log, node_.place(), true, world_.random));
    if (const auto index = replica_->propose(now, batch)) opening_ = {index, next};
    return wake();
  }
  if (replica_->applied() < opening_->index) return;
  hooks_.before_open();
  tell("opens the set's node in term " + std::to_string(term_));
  proposed_.clear();
  room_ = true;
  store()->set_room(true);
  const MachineNumber port = fixed_port_ ? 1 : 1 + ++opened_;
  const Incarnation incarnation = opening_->incarnation;
  opening_.reset();
  node_.open_at({&machine_, this, machine_.plan().number + port * kPortStep, store()}, incarnation);
  wake();
}

void ReplicaHost::close_node(bool power) {
  opening_.reset();
  dissolution_ = {};
  ++closed_;
  if (!runs_node()) return;
  node_.close();
  hooks_.closed(power);
}

void ReplicaHost::propose(const Commit& commit) {
  const auto index = replica_->propose(machine_.now(), commit.batch);
  if (index != 0) proposed_.emplace_back(index, commit.number);
  if (world_.plant == Plant::kSkipsQuorum && commit.level == Level::kDisk) {
    proposed_.clear();
    node_.committed(commit.number);
  }
  wake();
}

}  // namespace headrace::sim
