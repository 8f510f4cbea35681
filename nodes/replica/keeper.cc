#include "nodes/replica/keeper.h"

#include <algorithm>
#include <utility>

#include "core/base/backoff.h"

namespace headrace::hosting {
namespace {

constexpr Backoff kReopenPauses{Millis{100}, Millis{10'000}};
constexpr Millis kFailuresInARow{30'000};
constexpr std::size_t kMostUnwrittenCopyBytes = 4 * limits::kReplicaWindowBytes;

LevelDbOptions replica_store_options(const Shared& shared) {
  LevelDbOptions options = shared.setup.internal.store;
  options.note = [mailbox = shared.mailbox](LogCode code, const std::string& text) {
    mailbox->note(code, "this host's replica: " + text);
  };
  return options;
}

}  // namespace

Keeper::Keeper(Shared& shared, Memory& memory, std::function<void()> end_node)
    : shared_(shared),
      memory_(memory),
      end_node_(std::move(end_node)),
      disk_(std::make_shared<Disk>(Directory(shared.setup.options.data),
                                   replica_store_options(shared), shared.host())),
      verifier_(disk_->directory().replica() / "db", shared.mailbox) {
  if (!memory.config() && !disk_->directory().is_used()) return;
  // The host must know its set before its first add, which would otherwise go to its own disk.
  if (const auto stored = memory.config() ? std::nullopt : disk_->stored_config())
    memory.follow(boot_time(), &*stored);
  reopen(State::kElecting, {});
}

call::ReplicaView Keeper::view() const {
  call::ReplicaView view;
  if (open_.replica) {
    view = open_.replica->view();
    if (is_damaged()) view.trouble = "its replica is damaged: " + damage();
    if (is_damaged() && open_.store != nullptr) view.trouble += "; " + damage_advice();
    return view;
  }
  view.state = meanwhile_;
  view.trouble = trouble_;
  if (meanwhile_ != State::kNone) view.name = shared_.set_name;
  if (const auto& config = memory_.config()) {
    view.set = config->set;
    view.generation = config->generation;
    view.phase = config->phase;
    for (const auto& member : config->members)
      view.hosts.push_back({.id = member.host, .name = member.name, .voter = member.voter});
  }
  return view;
}

std::string Keeper::set_aside() const {
  const auto at = std::ranges::find_if(awaiting_salvage_, awaits_salvage);
  return at != awaiting_salvage_.end() ? at->string() : std::string();
}

// --- Turns.

void Keeper::receive(const NodeId& from, wire::Reader& in) {
  if (is_idle()) open_blank();
  if (open_.replica) open_.replica->receive(boot_now(), from, in);
}

std::vector<Send> Keeper::end_turn(const Now& now) {
  if (now.mono >= reopen_at_) reopen(meanwhile_, owed_);
  if (now.mono >= discard_copy_at_) {
    discard_copy_at_ = kNever;
    shared_.task_thread.add([disk = disk_] { disk->discard_copy(); });
  }
  const auto machine = open_.replica;
  if (!machine) return {};
  if (open_.store != nullptr) {
    machine->set_room(open_.store->room());
    verify(now.mono, *machine);
  }
  auto output = machine->end_turn(now);
  for (Note& note : output.notes) shared_.mailbox->note(note.code, std::move(note.text));
  if (open_.store != nullptr) {
    if (!output.commits.empty()) open_.commits->submit(std::move(output.commits));
    for (ReadTask& read : output.reads) open_.reads->submit(std::move(read));
    freshness_.follow(now, *machine);
  }
  if (const auto& ending = machine->ending()) {
    on_ending(*ending);
  } else if (unwritten_copy_bytes_ > kMostUnwrittenCopyBytes &&
             std::ranges::any_of(output.copy, &replica::CopyWrite::first)) {
    // A stalled copy starts again and again. The replica reopens only after the queued writes.
    try_again_later("cannot write a copy of the set's data, because the disk does not answer");
  } else {
    for (auto& write : output.copy) write_copy(now, std::move(write));
  }
  return std::move(output.sends);
}

MonoTime Keeper::next_timer() const {
  return std::min(
      {reopen_at_, discard_copy_at_, open_.replica ? open_.replica->next_timer() : kNever});
}

void Keeper::write_copy(const Now& now, replica::CopyWrite write) {
  const bool last = write.last;
  unwritten_copy_bytes_ += write.batch.bytes();
  discard_copy_at_ = now.mono + 3 * limits::kReplicaCopyStall;
  shared_.task_thread.add([this, epoch = epoch_, disk = disk_, mailbox = shared_.mailbox,
                           write = std::move(write)] {
    mailbox->post([this, epoch, bytes = write.batch.bytes(), written = disk->write_copy(write)] {
      if (epoch != epoch_) return;
      unwritten_copy_bytes_ -= bytes;
      if (written) return open_.replica->on_copied(boot_now());
      try_again_later(written.error().message);
    });
  });
  if (!last) return;
  const auto swap = [mailbox = shared_.mailbox](Disk& disk) {
    return disk.finish_copy().map([&](bool swapped) {
      if (!swapped) return;
      mailbox->note(LogCode::info("replica.copy_received"),
                    "this host has received a complete copy of its replica set's data");
    });
  };
  reopen(State::kCopying, {swap});
}

void Keeper::on_ending(const replica::Ending& ending) {
  switch (ending.why) {
    case replica::Ending::Why::kDamaged: return mark_damaged(is_damaged() ? damage() : ending.text);
    case replica::Ending::Why::kReadFailed: return try_again_later(ending.text);
    case replica::Ending::Why::kDiverged: return set_aside_diverged(ending.text);
    case replica::Ending::Why::kRemoved:
      return leave(LogCode::info("replica.left"), ending.text, is_damaged());
    case replica::Ending::Why::kDissolved:
      return leave(LogCode::info("replica.left"), ending.text, false);
    case replica::Ending::Why::kSuperseded:
      return leave(LogCode::error("replica.superseded"),
                   ending.text + ", so this host has left the set; work that the recovered " +
                       "host lacked is not in the set; to add the unfinished jobs again, run " +
                       "`headrace store salvage` on this host's files; to use this host again, " +
                       "run `headrace replicas add`",
                   true, true);
  }
}

// --- Damage.

const std::string& Keeper::damage() const {
  if (!open_.damage.empty()) return open_.damage;
  return open_.damaged_row.empty() ? verifier_.damage() : open_.damaged_row;
}

std::string Keeper::damage_advice() const {
  const auto hosts = open_.replica->context().config().members.size();
  if (hosts == 1) {
    return "no other host has a copy, so stop the node, run `headrace store repair` and `headrace "
           "store restore`, start the node, and run `headrace replicas recover`";
  }
  if (hosts == 2) {
    return "the quorum needs this replica, so add a third host, or remove this host from the set "
           "and add it again";
  }
  return "the primary rebuilds the replica as soon as the other hosts are a quorum without it";
}

void Keeper::verify(MonoTime now, replica::Replica& machine) {
  verifier_.turn(now, machine.wants_verification());
  machine.set_damage(is_damaged(), verifier_.intact_at());
  if (std::exchange(told_damage_, is_damaged()) || !is_damaged()) return;
  shared_.note(LogCode::error("replica.damaged"),
               "this host's replica is damaged: " + damage() + "; " + damage_advice());
}

void Keeper::on_damaged_row(const std::string& why) {
  if (!open_.replica || !open_.replica->may_keep_vote()) return mark_damaged(why);
  open_.damaged_row = why;
  // If the disk takes no marker, the set's node must meet the damage again after a restart.
  shared_.task_thread.add(
      [disk = disk_, why] { static_cast<void>(disk->directory().mark_damaged_row(why)); });
  shared_.mailbox->wake();
}

// --- The steps.

void Keeper::found(const std::string& name, std::vector<replica::Member> hosts) {
  shared_.set_name = name;
  reopen(State::kElecting,
         {[name, hosts = std::move(hosts)](Disk& disk) { return disk.found(name, hosts); },
          "cannot create the set"});
}

Result<void> Keeper::recover() {
  if (open_.replica && open_.store == nullptr && !is_damaged()) {
    return fail(Code::kInvalid, "node " + shared_.setup.options.name +
                                    " has no replica; recover the set at another host");
  }
  const auto step = [host = replica::Member{shared_.host(), shared_.setup.options.name},
                     remembered = memory_.config(), name = shared_.set_name,
                     mailbox = shared_.mailbox](Disk& disk) {
    return disk.recover(host, remembered).map([&](const std::string& repair) {
      mailbox->note(LogCode::warning("replica.recovered"),
                    about_set(name, "recovered with this node as its only host" +
                                        (repair.empty() ? "" : "; " + repair) +
                                        "; add further hosts with `headrace replicas add`"));
    });
  };
  reopen(State::kRecovering, {step, "cannot recover the set"});
  return {};
}

// The marker comes before the blank replica, so that the old files never vote after the new ID has
// been announced.
void Keeper::mark_damaged(const std::string& why) {
  reopen(State::kEmpty, {[why](Disk& disk) { return disk.directory().mark_damaged(why); }});
}

// The host stays a member, and gets a copy as if it had lost its replica.
void Keeper::set_aside_diverged(const std::string& why) {
  const auto step = [this, text = about_set(shared_.set_name, why),
                     mailbox = shared_.mailbox](Disk& disk) {
    const Directory& directory = disk.directory();
    return directory.set_aside_for_salvage(false).map([&](const std::filesystem::path& kept) {
      mailbox->post([this, all = directory.awaiting_salvage()] { awaiting_salvage_ = all; });
      mailbox->note(LogCode::error("replica.diverged"),
                    text + "; acknowledged work may be missing from the set; the files of this " +
                        "replica are kept in " + kept.string() +
                        ", and the primary will send a new copy");
    });
  };
  has_diverged_ = true;
  reopen(State::kEmpty, {step});
}

void Keeper::leave(LogCode code, const std::string& why, bool keep_files, bool superseded) {
  const auto step = [this, code, text = about_set(shared_.set_name, why), keep_files, superseded,
                     mailbox = shared_.mailbox](Disk& disk) -> Result<void> {
    const Directory& directory = disk.directory();
    if (auto settled = directory.settle(); !settled) return settled;
    const auto kept = superseded   ? directory.set_aside_for_salvage(true)
                      : keep_files ? directory.set_aside()
                                   : directory.remove().map([] { return std::filesystem::path(); });
    if (!kept) return fail(kept.error());
    mailbox->post([this, all = directory.awaiting_salvage()] { awaiting_salvage_ = all; });
    mailbox->note(code, text + (kept->empty() ? "" : "; its files are kept in " + kept->string()));
    return directory.forget();
  };
  memory_.clear();
  reopen(State::kNone, {step});
}

void Keeper::close() {
  if (is_idle()) return;
  stop();
}

// --- Closing and opening.

void Keeper::stop() {
  end_node_();
  ++epoch_;
  open_ = {};
  freshness_.reset();
  verifier_.reset();
  told_damage_ = false;
  unwritten_copy_bytes_ = 0;
  reopen_at_ = discard_copy_at_ = kNever;
  shared_.task_thread.add([disk = disk_] { disk->close(); });
}

void Keeper::reopen(State meanwhile, Step step) {
  stop();
  busy_ = true;
  meanwhile_ = meanwhile;
  owed_ = step.failure.empty() ? step : Step{};
  shared_.task_thread.add([this, epoch = epoch_, disk = disk_, mailbox = shared_.mailbox,
                           step = std::move(step), reports = reports()] {
    const auto done = step.run ? step.run(*disk) : Result<void>{};
    const bool is_owed = !done && step.failure.empty();
    auto opened = is_owed ? Result<Disk::Opened>(fail(done.error())) : disk->open(reports);
    mailbox->post([this, epoch, done, is_owed, failure = step.failure, opened = std::move(opened)] {
      if (epoch != epoch_) return;
      if (!is_owed) owed_ = {};
      if (!done && !is_owed) {
        shared_.operation_failed(failure + ": " + done.error().message);
        shared_.note(LogCode::error("replica.change_failed"), shared_.failure);
      }
      on_opened(opened);
    });
  });
}

runtime::Storage::Reports Keeper::reports() {
  const auto on_loop = [this, epoch = epoch_, mailbox = shared_.mailbox](Mailbox::Task task) {
    mailbox->post([this, epoch, task = std::move(task)] {
      if (epoch == epoch_ && open_.replica) task();
    });
  };
  return {[this, on_loop](const runtime::CommitReport& report) {
            on_loop([this, report] { on_committed(report); });
          },
          [this, on_loop](std::vector<Continuation> reads) {
            on_loop([this, reads = std::move(reads)] {
              for (const auto& read : reads) open_.replica->on_read(boot_now(), read);
            });
          },
          [this, on_loop](const Error& error) { on_loop([this, error] { on_failure(error); }); }};
}

void Keeper::on_opened(Result<Disk::Opened> opened) {
  busy_ = false;
  if (!opened) return try_again_later(opened.error().message);
  open_ = std::move(*opened);
  meanwhile_ = State::kNone;
  if (!std::exchange(trouble_, {}).empty() && open_.replica)
    shared_.note(LogCode::info("replica.reopened"), "this host has opened its replica again");
  const bool has_diverged = std::exchange(has_diverged_, false);
  if (open_.replica) return;
  if (!memory_.config()) shared_.set_name.clear();
  if (!memory_.config() && !is_damaged()) return;
  open_blank();
  if (has_diverged) return;
  shared_.note(LogCode::error("replica.damaged"),
               (is_damaged() ? "this host's replica cannot be used: " + open_.damage
                             : "this host's replica is missing") +
                   "; the primary will send a new copy; if no host has a usable replica, run "
                   "`headrace replicas recover`");
}

void Keeper::open_blank() {
  open_.replica = std::make_shared<replica::Replica>(
      replica::Options{.host = shared_.host(), .seed = random_seed()});
  open_.replica->open_blank(boot_now(), memory_.config());
}

void Keeper::on_committed(const runtime::CommitReport& report) {
  if (report.failed) return on_failure(*report.failed);
  open_.replica->on_commit(boot_now(), report.written, report.synced);
}

void Keeper::on_failure(const Error& error) {
  if (const auto damage = damage_in(error)) return mark_damaged(*damage);
  try_again_later(error.message);
}

void Keeper::try_again_later(const std::string& why) {
  stop();
  const MonoTime now = boot_time();
  if (now > std::exchange(failed_at_, now) + kFailuresInARow) pause_ = Millis{0};
  pause_ = kReopenPauses.after(pause_);
  reopen_at_ = now + pause_;
  meanwhile_ = State::kFailing;
  trouble_ = why;
  shared_.note(LogCode::warning("replica.failing"),
               why + "; trying again in " + std::to_string(pause_.count()) + " ms");
}

}  // namespace headrace::hosting
