#include "tools/sim/replicas/host.h"

#include <sstream>

#include "core/replica/founding.h"

namespace headrace::sim::raft {
namespace {

constexpr std::int64_t kMostDrift = 50;
constexpr WallTime kFirstWallTime{std::chrono::days{20'000}};
constexpr std::size_t kMostProposals = 12;  // That wait for their acknowledgement.

// Writes the numbers among the fields of a message.
struct NumberPrinter {
  NumberPrinter& number(auto value, std::uint64_t /*most*/ = 0) {
    out << ' ' << static_cast<std::uint64_t>(value);
    return *this;
  }
  NumberPrinter& flag(bool value) { return number(value); }
  NumberPrinter& one(auto& value) {
    value.fields(*this);
    return *this;
  }
  NumberPrinter& id(const auto& value) {
    out << ' ' << value.hex().substr(0, 4);
    return *this;
  }
  NumberPrinter& maybe(auto& value) { return value ? one(*value) : *this; }
  NumberPrinter& later(auto value, auto /*usual*/) { return number(value); }
  NumberPrinter& later_if(bool /*is_set*/, const auto& field) {
    field();
    return *this;
  }
  NumberPrinter& ids(const auto& values, auto... /*most*/) { return number(values.size()); }
  NumberPrinter& bins(const auto& values, auto... /*most*/) { return number(values.size()); }
  NumberPrinter& bin(const auto&... /*ignored*/) { return *this; }
  NumberPrinter& text(const auto&... /*ignored*/) { return *this; }
  NumberPrinter& span(const auto&... /*ignored*/) { return *this; }

  std::ostringstream out;
};

std::string describe(replica::Message message) {
  constexpr std::array kNames{"Heartbeat",   "HeartbeatReply", "Append",   "AppendReply",
                              "VoteRequest", "VoteReply",      "TakeOver", "Dismissal",
                              "CopyPiece",   "CopyProgress",   "Probe",    "ProbeReply"};
  NumberPrinter printer;
  printer.one(message.head).out << ' ' << kNames.at(message.body.index());
  std::visit([&](auto& body) { printer.one(body); }, message.body);
  return printer.out.str();
}

}  // namespace

Host::Host(Stage& stage, Surroundings& world, std::string name, replica::Options options)
    : stage_(stage),
      world_(world),
      name_(std::move(name)),
      options_(std::move(options)),
      drift_(stage.random.between(-kMostDrift, kMostDrift)),
      booted_at_(stage.now() - stage.up_to(std::chrono::hours{1})) {}

Now Host::clock() const {
  const Micros error =
      stage_.now() < condition.clock_wrong_until ? condition.clock_error : Micros{};
  return {MonoTime{(stage_.now() - booted_at_) * (1000 + drift_) / 1000},
          kFirstWallTime + std::chrono::floor<Micros>(stage_.now().time_since_epoch()) + error};
}

std::optional<replica::Lease> Host::lease() const {
  return lease_ && clock().mono < lease_->until ? lease_ : std::nullopt;
}

std::optional<Host::Standing> Host::standing() const {
  if (!store_ || refused_) return {};
  const auto of = [](const replica::BallotRow& ballot, const replica::Log& log) {
    return Standing{ballot.id, {log.last(), log.last_term()}, log.config()};
  };
  if (replica_) return of(replica_->context().ballot, replica_->context().log);
  replica::Log log;
  const auto ballot = replica::get_row<replica::BallotRow>(*snapshot());
  if (!ballot || !log.open(*snapshot())) return {};
  return of(*ballot, log);
}

// --- Starts, stops and faults.

void Host::replace_store(std::unique_ptr<MemoryStore> store) {
  store_ = std::move(store);
  options_.place = std::to_string(stage_.random.next());
  harmed_ = refused_ = false;
}

replica::Config Host::found(std::vector<replica::Member> hosts) {
  replace_store(std::make_unique<MemoryStore>());
  remembered_ = replica::found_set(*store_, stage_.random, "main", std::move(hosts)).value();
  return *remembered_;
}

replica::Config Host::recover() {
  const auto before = standing();
  const auto attempt = [this] {
    return replica::recover_set(*store_, stage_.random, {id(), name_}, clock().wall, remembered_);
  };
  auto config = attempt();
  if (!config) {  // A write may fail once.
    store_->reopen();
    config = attempt();
  }
  require(config.has_value(), "A surviving replica can be recovered.");
  if (before) world_.ledger(before->config.generation).check_recovered(*snapshot(), before->last);
  harmed_ = refused_ = false;
  remembered_ = *config;
  return *config;
}

void Host::start() {
  if (std::exchange(up_, true)) return;
  if (store_ || remembered_) open();
}

void Host::stop() {
  up_ = false;
  close();
}

void Host::cut_power() {
  stop();
  if (store_) store_->crash(stage_.random);
  booted_at_ = stage_.now();
}

void Host::fail_next_write() {
  if (MemoryStore* store = copy_ ? copy_.get() : store_.get()) store->fail_next_write();
}

void Host::lose_disk(bool with_config) {
  stop();
  replace_store(nullptr);
  if (with_config) remembered_.reset();
}

void Host::back_up() {
  // Only an opened replica knows its place.
  if (!store_ || refused_ || synced_ == 0) return;
  backup_.clear();
  const auto store = snapshot();
  const auto cursor = store->cursor();
  for (cursor->seek({}); cursor->valid(); cursor->next())
    backup_.put(cursor->key(), cursor->value());
}

void Host::restore(bool in_place) {
  const Bytes place = options_.place;
  lose_disk(false);
  if (backup_.empty()) return;
  replace_store(std::make_unique<MemoryStore>());
  harmed_ = store_->write(backup_, true).has_value();
  if (in_place) options_.place = place;
}

void Host::damage_log() {
  const auto known = standing();
  if (!known) return;
  const auto key = replica::entry_key(known->last.index - stage_.random.below(8));
  auto value = snapshot()->get(key).value();
  if (!value) return;
  (*value)[stage_.random.below(value->size())] ^= 1;
  WriteBatch batch;
  batch.put(key, *value);
  harmed_ = true;
  if (!store_->write(batch, true)) store_->reopen();
}

void Host::open() {
  options_.seed = stage_.random.next();
  if (store_ && !refused_) {
    const auto opened = replica_.emplace(options_).open(clock(), *snapshot());
    refused_ = !opened;
    if (refused_) stage_.record(name_, "does not open", opened.error().message);
    require(!refused_ || harmed_, "An intact replica opens.");
  }
  if (!store_ || refused_) {
    replica_.emplace(options_).open_blank(clock(), remembered_);
  } else if (!harmed_) {
    world_.ledger(generation()).on_open(replica_->context());
    world_.ledger(generation()).check_store(*snapshot());
  }
  ask_for_turn();
}

void Host::close() {
  ++life_;
  replica_.reset();
  copy_.reset();
  commits_.clear();
  copy_writes_.clear();
  proposals_.clear();
  lease_.reset();
  writing_ = turn_due_ = was_primary_ = false;
  timer_ = kNever;
  synced_ = committed_ = 0;
  if (store_) store_->reopen();
}

// --- Turns.

void Host::later(Nanos delay, bool needs_disk, std::function<void()> event) {
  stage_.after(delay, [this, needs_disk, life = life_, event = std::move(event)]() mutable {
    if (life != life_) return;
    const MonoTime free =
        std::max(condition.paused_until, needs_disk ? condition.hung_until : MonoTime{});
    if (free <= stage_.now()) return event();
    later(std::min<Nanos>(free - stage_.now(), Millis{500}), needs_disk, std::move(event));
  });
}

void Host::input(std::function<void(replica::Replica&, const Now&)> call) {
  if (!replica_) return;
  if (stage_.now() < condition.paused_until)
    return later({}, false, [this, call = std::move(call)] { input(call); });
  call(*replica_, clock());
  ask_for_turn();
}

void Host::receive(const NodeId& from, Bytes message) {
  if (up_ && !replica_) open();
  input([from, message = std::move(message)](replica::Replica& replica, const Now& now) {
    wire::Reader in(message);
    in.array(SIZE_MAX);
    in.u64();
    replica.receive(now, from, in);
  });
}

void Host::propose(WriteBatch rows) {
  if (proposals_.size() >= kMostProposals) return;
  input([this, rows = std::move(rows)](replica::Replica& replica, const Now& now) {
    if (!lease_) return;
    if (const Index index = replica.propose(now, rows)) proposals_.push_back({index, rows});
  });
}

void Host::ask_for_turn() {
  if (!std::exchange(turn_due_, true)) later(stage_.up_to(Millis{1}), false, [this] { turn(); });
}

void Host::turn() {
  turn_due_ = false;
  const Now now = clock();
  replica_->set_room(stage_.now() >= condition.full_until);
  replica_->set_node_open(lease().has_value());
  replica::Output output = replica_->end_turn(now);
  replica_->invariants();
  for (const Note& note : output.notes) stage_.record(name_, note.code.name(), note.text);
  const replica::Log& log = replica_->context().log;
  if (!replica_->context().is_blank()) {
    Ledger& ledger = world_.ledger(generation());
    for (const Commit& commit : output.commits) ledger.on_write(commit.batch);
    ledger.on_turn(*replica_, committed_);
  }
  const bool has_committed = std::exchange(committed_, log.committed()) < log.committed();
  if (replica_->is_primary()) {
    if (!was_primary_) world_.on_moment(*this, Moment::kElected);
    if (has_committed && !lease_) world_.on_moment(*this, Moment::kCommitted);
    if (log.is_changing() && !output.commits.empty()) world_.on_moment(*this, Moment::kChanged);
  }
  was_primary_ = replica_->is_primary();
  if (const auto* config = replica_->config(); config && remembered_ != *config)
    remembered_ = *config;
  watch_lease();

  for (Send& one : output.sends) send(std::move(one));
  if (replica_->ending()) return on_ending(replica_->ending()->why);
  for (Commit& commit : output.commits) commits_.push_back(std::move(commit));
  write_commits();
  for (replica::CopyWrite& write : output.copy) {
    copy_writes_.push_back(std::move(write));
    if (copy_writes_.size() == 1) write_copy();
  }
  for (ReadTask& task : output.reads) {
    later(disk_time(Millis{2}), true, [this, task = std::move(task)] {
      later(stage_.up_to(Millis{2}), false, [this, next = task(*snapshot())] {
        replica_->on_read(clock(), next);
        ask_for_turn();
      });
    });
  }

  const MonoTime timer = replica_->next_timer();
  require(timer > now.mono, "A turn leaves no timer that is already due.");
  if (timer >= timer_) return;
  timer_ = timer;
  later((timer - now.mono) * 1000 / (1000 + drift_) + Micros{1}, false, [this, timer] {
    if (timer != timer_) return;
    timer_ = kNever;
    ask_for_turn();
  });
}

void Host::watch_lease() {
  const auto before = std::exchange(lease_, replica_->lease());
  const bool goes_on = before && lease_ && before->term == lease_->term;
  if (!goes_on) proposals_.clear();
  if (!lease_) return;
  world_.on_leased_turn(*this);
  Ledger& ledger = world_.ledger(generation());
  if (!goes_on) ledger.on_lease(lease_->term, *snapshot());
  while (!proposals_.empty() && proposals_.front().index <= replica_->committed()) {
    const Proposal& done = proposals_.front();
    ledger.on_acknowledged(done.index, lease_->term, done.rows);
    require(replica::get_row<replica::AppliedRow>(*snapshot()).value().index >= replica_->applied(),
            "An applied entry is visible in the store.");
    proposals_.pop_front();
    ++acknowledged_;
    world_.on_moment(*this, Moment::kAcknowledged);
  }
}

void Host::send(Send send) {
  wire::Reader in(send.message);
  in.array(SIZE_MAX);
  in.u64();
  const auto message = replica::decode(in);
  require(message.has_value(), "Every message can be decoded.");
  if (stage_.trace.written()) {
    stage_.trace.detail(stage_.now(),
                        "  " + name_ + " > h" + std::to_string(send.to.low()) + describe(*message));
  }
  if (!message->head.set.is_zero()) world_.ledger(message->head.generation).on_send(*message);
  const auto* vote = std::get_if<replica::VoteReply>(&message->body);
  if (vote != nullptr && vote->granted && !vote->pre_vote) world_.on_moment(*this, Moment::kVoted);
  world_.send(*this, std::move(send));
}

void Host::on_ending(replica::Ending::Why why) {
  using enum replica::Ending::Why;
  stage_.record(name_, "ends: " + replica_->ending()->text);
  const replica::Context& self = replica_->context();
  if (why == kDiverged) {
    require(world_.ledger(generation()).has_forked(), "Only a rollback makes histories differ.");
    kept_rows_ = rows();
    close();
    replace_store(nullptr);
    return open();
  }
  if (!self.is_blank() && !world_.ledger(generation()).has_forked() &&
      (why == kRemoved || (why == kDamaged && !harmed_))) {
    const auto* member = world_.ledger(generation()).config().find(id());
    require(member == nullptr || member->replica != self.ballot.id,
            "An intact replica is given up only when it is no longer a member.");
  }
  close();
  if (why != kDamaged) {
    replace_store(nullptr);
    return remembered_.reset();
  }
  refused_ = true;
  open();
}

// --- The disk.

Nanos Host::disk_time(Nanos usual) {
  return stage_.now() < condition.slow_until ? stage_.up_to(Millis{3'000})
                                             : stage_.between(usual / 4, usual);
}

// Like the commit thread, this joins the commits that wait, and syncs once for all of them.
void Host::write_commits() {
  if (commits_.empty() || std::exchange(writing_, true)) return;
  later(disk_time(Micros{200}), true, [this] {
    bool sync = false, early = false;
    CommitNumber last = 0;
    for (const Commit& commit : std::exchange(commits_, {})) {
      if (!store_->write(commit.batch, false)) return finish_commits(0, false);
      sync = sync || commit.level == Level::kDisk;
      early = early || commit.early;
      last = commit.number;
    }
    if (!sync) return finish_commits(last, false);
    if (early) {
      replica_->on_commit(clock(), last, synced_);
      ask_for_turn();
    }
    later(disk_time(condition.sync_time), true, [this, last] {
      finish_commits(condition.lies || store_->write({}, true) ? last : 0, true);
    });
  });
}

// `last` is 0 after a failed write.
void Host::finish_commits(CommitNumber last, bool synced) {
  if (last == 0) {
    stage_.record(name_, "a write has failed");
    close();
    if (stage_.random.chance(0.5)) store_->crash(stage_.random);
    return open();
  }
  if (synced) synced_ = last;
  replica_->on_commit(clock(), last, synced_);
  ask_for_turn();
  writing_ = false;
  write_commits();
}

void Host::write_copy() {
  later(disk_time(condition.sync_time), true, [this] {
    const replica::CopyWrite write = std::move(copy_writes_.front());
    copy_writes_.pop_front();
    if (write.first) copy_ = std::make_unique<MemoryStore>();
    require(copy_ != nullptr, "A copy begins with its first write.");
    const bool written = copy_->write(write.batch, write.last).has_value();
    if (written && !write.last) {
      replica_->on_copied(clock());
      ask_for_turn();
      if (!copy_writes_.empty()) write_copy();
      return;
    }
    if (written) {
      stage_.record(name_, standing() ? "a copy replaces a lagging replica" : "a copy is complete");
      replace_store(std::move(copy_));
      copied_at_ = stage_.now();
    }
    close();
    open();
    world_.on_moment(*this, Moment::kCopied);
  });
}

}  // namespace headrace::sim::raft
