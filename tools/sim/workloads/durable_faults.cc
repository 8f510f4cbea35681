// DurablePrograms: what operators and ill luck do to them.
#include "tools/sim/workloads/durable_programs.h"

namespace headrace::sim {

void DurablePrograms::plan_faults() {
  sometimes(scenario_.outbox_operations, [this] { some_operation(); });
  sometimes(scenario_.full_disks, [this] {
    const auto at = std::max(some_store(), scenario_.first_program());
    machine(at).set_room(false);
    world_.events.after(up_to(4000), [this, at] { machine(at).set_room(true); });
  });
  if (scenario_.restores == 0) return;
  const auto other = [this] {
    return static_cast<MachineNumber>(world_.random.between(1, scenario_.owners - 1));
  };
  for (MachineNumber at = 1; at < scenario_.owners; ++at) copy(at);
  sometimes(2 * scenario_.restores, [this, other] { copy(other()); });
  sometimes(static_cast<unsigned>(world_.random.below(scenario_.restores + 1)),
            [this, other] { restore(other()); });
}

// --- Crashes.

void DurablePrograms::crash_soon(MachineNumber at, Nanos delay, bool power) {
  world_.events.after(delay, [this, at, power, life = sites_[at].life] {
    if (life != sites_[at].life) return;
    power ? machine(at).lose_power() : machine(at).kill();
    world_.events.after(up_to(600), [this, at] {
      if (!machine(at).up()) machine(at).start();
    });
  });
}

// Before the next turn, or right behind it.
void DurablePrograms::tempt_fate(MachineNumber at) {
  if (!prepared_ || world_.calm || !world_.random.chance(scenario_.commit_crashes)) return;
  const Micros delay{world_.random.below(12)};
  crash_soon(at, delay, world_.random.chance(0.6));
}

void DurablePrograms::submitted(MachineNumber at, const Commit& commit) {
  ledger_.submitted(at, commit);
  tempt_fate(at);
}

void DurablePrograms::wrote(MachineNumber at, CommitNumber synced) {
  ledger_.synced(at, synced);
  tempt_fate(at);
}

// --- Messages.

bool DurablePrograms::sends(MachineNumber at, Send& send) {
  wire::Reader in(send.message);
  in.array(UINT32_MAX);
  const auto kind = static_cast<wire::Kind>(in.u64(UINT8_MAX));
  if (kind >= wire::Kind::kSettingDigest && kind <= wire::Kind::kSettingChanges)
    return sends_records(at, send, kind, in);
  if (kind == outbox::Rows::kKind) ledger_.acts(at);
  if (outbox::Ack ack; kind == outbox::Ack::kKind && read_message(in, ack)) {
    ledger_.ack_sent(at, send.to, ack);
    if (world_.plant == Plant::kHidesSkips) ack.skipped.clear();
    if (ack.nonce != 0 && planted(Plant::kForgetsMarks)) ack.mark = {};
    if (world_.plant != Plant::kNone) send.message = to_message(std::move(ack));
  }
  return true;
}

// --- Operators.

void DurablePrograms::operate(MachineNumber at, How how, const std::string& destination) {
  if (!machine(at).up()) return;
  world_.trace.line(world_.events.now(), "m" + std::to_string(at) + " gets operation " +
                                             std::to_string(static_cast<int>(how)) + " for '" +
                                             destination + "'");
  machine(at).request(call::ChangeOutbox{false, how, destination}, [](const Result<Answer>&) {});
}

void DurablePrograms::some_operation() {
  Random& random = world_.random;
  const auto at = some_store();
  const Destination& to = plan_.destinations[random.below(plan_.destinations.size())];
  const auto for_a_while = [&](How how, How back, const std::string& name) {
    operate(at, how, name);
    world_.events.after(up_to(4000), [this, at, back, name] { operate(at, back, name); });
  };
  if (to.fickle && random.chance(0.3)) {
    // Who does not hear of it goes on sending, and is refused.
    sites_[some_store()].no_records_until = world_.events.now() + Millis{8000};
    return operate(at, How::kRemove, to.name + "@m" + std::to_string(to.at));
  }
  switch (random.below(scenario_.restores > 0 ? 13 : 10)) {
    case 0:
    case 1: return for_a_while(How::kPause, How::kResume, to.name);
    case 2: return for_a_while(How::kStop, How::kStart, {});
    case 3: return operate(at, How::kResume, {});
    case 4: return operate(at, How::kRelayOnce, {});
    case 5: return operate(at, random.chance(0.5) ? How::kNudge : How::kPurgeOnce, {});
    case 6: operate(at, How::kRetry, to.name); [[fallthrough]];  // two at once
    case 7:
    case 8:
    case 9: return operate(at, How::kRetry, {});
    default: ledger_.may_drop(at, to.name); return operate(at, How::kDrop, to.name);
  }
}

// --- Copies. A store has one at a time, so it only goes back to its own past.

void DurablePrograms::copy(MachineNumber at) {
  if (world_.calm) return;
  if (!ledger_.story(at).unsure.empty())
    return world_.events.after(Millis{20}, [this, at] { copy(at); });
  const auto store = machine(at).snapshot();
  if (!store) return;
  world_.trace.line(world_.events.now(), "m" + std::to_string(at) + " is copied");
  WriteBatch rows;
  const auto cursor = store->cursor();
  for (cursor->seek({}); cursor->valid(); cursor->next()) rows.put(cursor->key(), cursor->value());
  sites_[at].copy.emplace(std::move(rows), ledger_.story(at));
}

void DurablePrograms::restore(MachineNumber at) {
  Site& site = sites_[at];
  if (!site.copy) return;
  const bool moved = world_.random.chance(0.6);
  machine(at).restore(site.copy->first, moved);
  ledger_.restored(at, site.copy->second, *machine(at).snapshot(), !moved);
  for (Bundle& bundle : plan_.bundles)
    bundle.may_be_lost |=
        bundle.owner == at && !site.copy->second.taken.contains(bundle.events.front());
  if (world_.random.chance(0.5)) site.no_records_until = world_.events.now() + up_to(8000);
  machine(at).start();
  if (world_.random.chance(0.5)) return;
  // Cut off, it gives numbers again that others know already.
  const auto time = up_to(8000);
  for (MachineNumber other = 0; other < machines_.size(); ++other) {
    if (other == at) continue;
    world_.network.cut(at, other);
    world_.network.cut(other, at);
    world_.events.after(up_to(time.count()), [this, at] { publish(at, 0); });
    world_.events.after(time, [this, at, other] {
      world_.network.heal(at, other);
      world_.network.heal(other, at);
    });
  }
}

}  // namespace headrace::sim
