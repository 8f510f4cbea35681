// DurableLedger: what programs and other nodes are told, against the disks; and how all stands in the end.
#include "tools/sim/checks/durable_ledger.h"

namespace headrace::sim {

void DurableLedger::acknowledged(const Bundle& bundle, const Committed& answer) {
  if (answer.events.size() != bundle.events.size() || answer.jobs.size() != bundle.jobs.size())
    return ledger_.broken(Check::kAnswers,
                          "a transaction is answered with other items than it has");
  ++seen_[bundle.asks > 1 ? "acknowledged at a repeat" : "acknowledged at once"];
  for (std::size_t i = 0; i < bundle.events.size(); ++i) {
    const RowPlan& plan = plan_.events[bundle.events[i]];
    const auto name = "event " + std::to_string(bundle.events[i]);
    unsigned least = 0, most = 0;
    for (const auto& to : plan_.destinations) {
      if (!to.wants(plan.event.topic)) continue;
      ++most;
      least += to.fickle ? 0 : 1;
    }
    const Stored& told = answer.events[i];
    if (bundle.at_latecomer && !told.routed) {
      ++seen_["unrouted at latecomers"];
      least = 0;
    }
    if (told.id != plan.id || told.level != bundle.level || told.destinations > most ||
        told.destinations < std::max(least, plan.event.require.value_or(0)))
      ledger_.broken(Check::kAnswers, name + " is acknowledged with what is not so");
    if (bundle.level == Level::kDisk && !ever_taken_.contains(bundle.events[i]))
      ledger_.broken(Check::kBeforeCommit, name + " is acknowledged and not on disk");
  }
  for (std::size_t i = 0; i < bundle.jobs.size(); ++i) {
    ledger_.asked(bundle.jobs[i], bundle.caller);
    ledger_.added(bundle.jobs[i], answer.jobs[i], Level::kDisk);
  }
}

void DurableLedger::ran(const Bundle& bundle) {
  if (ever_taken_.contains(bundle.events.front())) return;
  ledger_.broken(Check::kAllOrNone, "a job has run, and event " +
                                        std::to_string(bundle.events.front()) +
                                        " beside it is not on disk");
}

void DurableLedger::ack_sent(MachineNumber at, const NodeId& to, const outbox::Ack& ack) {
  const Place here = inbox(at, ack.name);
  const auto sender = ledger_.machine_of(to);
  if (ack.mark.number > stores_[at].story.marks[{to, ack.name}] && !stores_[sender].restored)
    broken(Check::kBeforeCommit, here, "tells a mark that is not on disk");
  if (ack.window == 0) ++seen_["closed windows"];
  if (!ack.refusal) return;
  if (!here.to->fickle) broken(Check::kAttempts, here, "refuses a row: " + ack.refusal->why);
  refusals_[{sender, here.to, ack.mark.number + 1}].emplace(ack.sender, ack.refusal->round);
}

void DurableLedger::acts(MachineNumber at) {
  if (clock_.now() < stores_[at].held_until)
    ledger_.broken(Check::kMarks, "m" + std::to_string(at) + " is a copy and is not held");
}

// Rows that are passed over have to be DEAD or dropped, which their commit shows.
void DurableLedger::called(MachineNumber at, const std::string& name, BytesView row,
                           std::uint64_t failed, bool succeeds) {
  acts(at);
  const Place here = inbox(at, name);
  const auto event = recognise(here, row);
  if (!event) return;
  ledger_.evaluated({Check::kRowsHandled});
  Callback& callback = stores_[at].callbacks[name];
  auto& rows = here.line.rows;
  outbox::Number number = 0;
  // One that was dropped may have been on its way.
  for (auto n = callback.next; n <= rows.size() && number <= here.line.head.done; ++n) {
    if (rows[n - 1].event == *event && !rows[n - 1].dead) number = n;
  }
  if (number == 0)
    return broken(Check::kRowsHandled, here,
                  "is handled again, out of order, or before it is on disk", event);
  LineHistory::Row& mine = rows[number - 1];
  if (failed > mine.failures || failed >= here.to->record.options.max_attempts ||
      (number == callback.next && failed < callback.failed))
    broken(Check::kAttempts, here, "comes as attempt " + std::to_string(failed + 1), event);
  ++seen_[!succeeds ? "callbacks that failed" : mine.handled ? "handled again" : "handled"];
  mine.handled |= succeeds;
  mine.failures += succeeds ? 0 : 1;
  // The next row can hold the same event, because a restored store may get an event twice.
  const bool is_over = succeeds || failed + 1 >= here.to->record.options.max_attempts;
  callback = is_over ? Callback{number + 1, 0} : Callback{number, failed + 1};
}

std::string DurableLedger::undrained() const {
  for (MachineNumber at = 0; at < stores_.size(); ++at) {
    if (!story(at).kept.empty()) return "an unmatched event of m" + std::to_string(at);
    for (const auto& [name, line] : story(at).lines) {
      bool drained = line.head.done == line.head.tail;
      if (name.kind == Kind::kStream && line.head.tail > 0) {
        const auto& marks = story(ledger_.machine_of(name.node)).marks;
        const auto mark = marks.find({stores_[at].id, name.name});
        drained = line.head.stream.acked == line.head.tail && mark != marks.end() &&
                  mark->second == line.head.tail;
      }
      if (!drained)
        return "m" + std::to_string(at) + (name.kind == Kind::kStream ? " stream '" : " line '") +
               name.name + "'";
    }
  }
  return {};
}

void DurableLedger::finish(MachineNumber at, const Snapshot& store) {
  check_bundles(at);
  check_routed(at);
  for (const Bundle& bundle : plan_.bundles) {
    if (bundle.owner != at) continue;
    const auto first = bundle.events.front();
    const bool there = story(at).taken.contains(first);
    if (bundle.acknowledged != kNever) ledger_.evaluated({Check::kRowsKept});
    if (bundle.parent != 0) ++seen_[there ? "outputs stored" : "outputs void"];
    if (!there && bundle.acknowledged != kNever &&
        !ledger_.excuses(stores_[at].restored ? Exemption::kRestoredBackup : Exemption::kWeakLevel,
                         bundle.may_be_lost))
      ledger_.broken(Check::kRowsKept,
                     "event " + std::to_string(first) + " was acknowledged and is gone");
  }
  for (const auto& to : plan_.destinations) {
    if (to.at == at) check_missing(to);
  }
  for (const auto& [name, line] : story(at).lines) {
    const auto count = [&store, prefix = name.prefix()](outbox::LineName::Part part) {
      const auto from = prefix + static_cast<char>(part);
      std::uint64_t rows = 0;
      HEADRACE_CHECK(
          outbox::walk(store, from, from, [&](BytesView, BytesView) { return ++rows > 0; }));
      return rows;
    };
    ledger_.evaluated({Check::kDrains});
    if (count(outbox::LineName::Part::kChunk) > 0)
      broken(Check::kDrains, place(at, name), "has rows left in the store");
    if (count(outbox::LineName::Part::kDead) != line.head.counts.dead)
      broken(Check::kRowsKept, place(at, name), "has other DEAD rows than it counts");
  }
}

// In the end, every topic has a registration, so no stored event may have missed all streams.
void DurableLedger::check_routed(MachineNumber at) {
  const Place unrouted = place(at, {});
  for (const auto event : story(at).taken) {
    const auto has_it = [&](const auto& line) {
      return line.first.kind == Kind::kStream && line.second.came.contains(event);
    };
    if (std::ranges::none_of(story(at).lines, has_it))
      broken(Check::kRowsKept, unrouted, "has reached no stream", event);
  }
}

// What a destination lacks is counted at both ends.
void DurableLedger::check_missing(const Destination& to) {
  const Place end = inbox(to.at, to.name);
  const auto& there = end.line.head.counts;
  std::uint64_t lost = 0, skipped = 0;
  for (MachineNumber at = 0; at < stores_.size(); ++at) {
    const Place from = place(at, {Kind::kStream, stores_[to.at].id, to.name});
    for (const auto event : story(at).taken) {
      if (!to.fickle && to.wants(plan_.events[event].event.topic) &&
          !from.line.came.contains(event))
        broken(Check::kRowsKept, from, "was never routed here", event);
    }
    std::uint64_t missing = 0;
    for (const auto& row : from.line.rows) {
      if (!row.dead && !end.line.came.contains(row.event)) ++missing;
    }
    const auto& here = from.line.head.counts;
    // A publisher's older copy has forgotten what it counted.
    if (missing > here.dropped + here.lost + (stores_[at].restored ? there.lost : 0))
      broken(Check::kRowsKept, from,
             std::to_string(missing) + " rows are missing, more than it counts");
    lost += missing - std::min(missing, here.dropped);
    skipped += here.dropped;
    seen_["diverged"] += here.diverged;
  }
  seen_["lost"] += lost;
  if (lost > there.lost)
    broken(Check::kRowsKept, end,
           "has lost " + std::to_string(lost) + " rows and counts " + std::to_string(there.lost));
  if (!to.fickle && !any_restored(end) && skipped != there.skipped)
    broken(Check::kRowsKept, end, "counts other rows as skipped than were dropped");
}

}  // namespace headrace::sim
