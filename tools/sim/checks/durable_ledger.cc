// DurableLedger: what must hold of each commit.
#include "tools/sim/checks/durable_ledger.h"

#include "core/call/event_row.h"
#include "core/store/meta.h"
#include "headrace/limits/durable.h"

namespace headrace::sim {

std::string DurableLedger::Place::label() const {
  const auto machine = "m" + std::to_string(at) + " ";
  if (to == nullptr) return machine + "unrouted";
  return machine + to->name + (kind == Kind::kInbox ? "/inbox" : "@m" + std::to_string(to->at));
}

DurableLedger::Place DurableLedger::place(MachineNumber at, const outbox::LineName& name) {
  const auto node = name.kind == Kind::kInbox ? at : ledger_.machine_of(name.node);
  const Destination* to = nullptr;
  for (const auto& one : plan_.destinations) {
    if (one.at == node && one.name == name.name) to = &one;
  }
  HEADRACE_CHECK((to == nullptr) == (name.kind == Kind::kUnrouted));
  return {at, name.kind, to, stores_[at].story.lines[name]};
}

bool DurableLedger::any_restored(const Place& place) const {
  if (place.kind != Kind::kStream) return std::ranges::any_of(stores_, &Disk::restored);
  return stores_[place.at].restored || stores_[place.to->at].restored;
}

void DurableLedger::broken(Check check, const Place& place, const std::string& what,
                           std::optional<Serial> event) {
  const auto text =
      place.label() + ": " + (event ? "event " + std::to_string(*event) + " " : "") + what;
  trace_.detail(clock_.now(), "BROKEN " + text);
  ledger_.broken(check, text);
}

std::optional<Serial> DurableLedger::recognise(const Place& place, BytesView row) {
  if (const auto read = EventRow::read(row); read && read->id.low() < plan_.events.size()) {
    const Serial serial = read->id.low();
    const RowPlan& plan = plan_.events[serial];
    if (read->id == plan.id && read->topic == plan.event.topic &&
        read->payload == plan.event.payload && read->node == stores_[bundle_of(serial).owner].id)
      return serial;
  }
  broken(Check::kRowsOnce, place, "has a row that nobody published");
  return {};
}

void DurableLedger::submitted(MachineNumber at, const Commit& commit) {
  stores_[at].story.unsure.push_back(commit);
  // A restored publisher may route an event twice: callbacks begin behind the rows that have left.
  for (const auto& [name, change] : Changes(commit.batch).lines) {
    if (name.kind != Kind::kInbox || !change.head) continue;
    const auto running_to = change.head->inbox.running_to;
    if (std::exchange(stores_[at].running_to[name.name], running_to) == running_to) continue;
    Callback& callback = stores_[at].callbacks[name.name];
    if (callback.next <= change.head->done) callback = {change.head->done + 1};
  }
}

void DurableLedger::synced(MachineNumber at, CommitNumber number) {
  auto& unsure = stores_[at].story.unsure;
  for (; !unsure.empty() && unsure.front().number <= number; unsure.pop_front())
    apply(at, unsure.front().batch);
}

void DurableLedger::ended(MachineNumber at, const Snapshot& left) {
  Disk& disk = stores_[at];
  synced(at, meta::commits(left).value());
  seen_["commits lost"] += disk.story.unsure.size();
  disk.story.unsure.clear();
  ++disk.ends;
  disk.callbacks.clear();
  for (const auto& [name, line] : disk.story.lines) {
    if (name.kind == Kind::kInbox) disk.callbacks[name.name].next = line.head.done + 1;
  }
}

void DurableLedger::restored(MachineNumber at, const LineHistory& copy, const Snapshot& store,
                             bool held) {
  stores_[at].story = copy;
  stores_[at].restored = true;
  stores_[at].held_until = clock_.now() + std::chrono::seconds{held ? 10 : 0};
  ended(at, store);
}

void DurableLedger::apply(MachineNumber at, const WriteBatch& batch) {
  LineHistory& story = stores_[at].story;
  const Changes changes(batch);
  const auto taken = story.taken.size();
  for (const auto& [name, change] : changes.lines) {
    const Place here = place(at, name);
    const auto head = change.head.value_or(here.line.head);
    if (trace_.written()) {
      trace_.detail(clock_.now(), here.label() + " has on disk: tail " + std::to_string(head.tail) +
                                      " done " + std::to_string(head.done) + " acked " +
                                      std::to_string(head.stream.acked) + " dropped " +
                                      std::to_string(head.counts.dropped) + " dead " +
                                      std::to_string(head.counts.dead));
    }
    append(here, change);
    if (head.tail != here.line.rows.size() || head.done < here.line.head.done ||
        head.stream.acked < here.line.head.stream.acked) {
      broken(Check::kMarks, here, "its head goes back, or does not fit its rows");
      continue;
    }
    if (here.to != nullptr) {
      for (const auto& [number, attempts] : change.died)
        check_attempts(here, number, attempts, true);
      if (head.front.attempts > 0) check_attempts(here, head.done + 1, head.front.attempts, false);
      check_leaving(here, head, change.died.size());
    }
    here.line.head = head;
  }
  apply_unmatched(at, changes);
  for (const auto& [from, mark] : changes.marks) {
    ledger_.evaluated({Check::kMarks});
    if (std::exchange(story.marks[from], mark) > mark &&
        !stores_[ledger_.machine_of(from.first)].restored)
      broken(Check::kMarks, inbox(at, from.second), "a mark goes back");
  }
  if (changes.of_jobs) story.jobs.write(batch);
  if (changes.of_jobs || story.taken.size() != taken) check_bundles(at);
}

// An unmatched event is kept once, and is erased only in the commit that gives it to a stream.
void DurableLedger::apply_unmatched(MachineNumber at, const Changes& changes) {
  if (changes.kept.empty() && changes.released.empty()) return;
  LineHistory& story = stores_[at].story;
  const Place here = place(at, {});
  for (const auto& [number, row] : changes.kept) {
    const auto event = recognise(here, row);
    if (!event) continue;
    ++seen_["kept unmatched"];
    story.taken.insert(*event);
    ever_taken_.insert(*event);
    if (!story.ever_kept.insert(*event).second || !story.kept.emplace(number, *event).second)
      broken(Check::kRowsOnce, here, "is kept twice, or replaces another", event);
  }
  for (const auto number : changes.released) {
    const auto kept = story.kept.extract(number);
    const auto gets_it = [&](const auto& line) {
      return line.first.kind == Kind::kStream &&
             std::ranges::any_of(line.second.appended, [&](BytesView row) {
               return EventRow::id_of(row).low() == kept.mapped();
             });
    };
    ++seen_["released unmatched"];
    if (kept.empty() || std::ranges::none_of(changes.lines, gets_it))
      broken(Check::kRowsKept, here, "erases an unmatched event that no stream gets");
  }
}

// --- Rows that come.

void DurableLedger::append(const Place& place, const Changes::Line& change) {
  std::multiset<Serial> revived;
  for (const auto number : change.revived) revived.insert(place.line.rows.at(number - 1).event);
  for (const auto row : change.appended) {
    const auto event = recognise(place, row);
    if (!event) continue;
    const bool again = EventRow::is_again(row);
    const bool retried = again && !revived.extract(*event).empty();
    if (retried) ++seen_[place.kind == Kind::kInbox ? "retried in inboxes" : "retried in streams"];
    if (place.kind != Kind::kInbox) {
      routed(place, *event, retried);
    } else if (!retried) {
      arrived(place, *event, again);
    }
    place.line.rows.push_back({*event});
  }
  for (const auto event : revived) broken(Check::kRowsKept, place, "was DEAD and is gone", event);
}

// As far as programs can tell. Calls that overlap have an order only within one node, and not
// behind a transaction whose jobs may have to be looked up.
bool DurableLedger::must_precede(Serial one, Serial other) const {
  if (one >= other) return false;
  const Bundle &first = bundle_of(one), &second = bundle_of(other);
  return &first == &second || first.acknowledged < second.born ||
         (first.asks == 1 && first.jobs.empty() && first.caller == first.owner &&
          second.caller == first.caller && second.parent == 0);
}

void DurableLedger::routed(const Place& place, Serial event, bool again) {
  Journey& journey = journeys_[{place.to, event}];
  journey.places[++places_] = again;
  if (again) return;
  ++journey.routed;
  ++seen_[place.to == nullptr ? "unrouted" : "routed"];
  stores_[place.at].story.taken.insert(event);
  ever_taken_.insert(event);
  auto& came = place.line.came;
  if (++came[event] > 1) broken(Check::kRowsOnce, place, "is stored twice", event);
  if (place.to != nullptr && !place.to->wants(plan_.events[event].event.topic))
    broken(Check::kRowsOnce, place, "is not wanted", event);
  for (auto other = came.upper_bound(event); other != came.end(); ++other) {
    if (must_precede(event, other->first))
      broken(Check::kRowsOnce, place, "is behind " + std::to_string(other->first), event);
  }
}

void DurableLedger::arrived(const Place& place, Serial event, bool again) {
  Journey& journey = journeys_[{place.to, event}];
  journey.arrived = true;
  ledger_.evaluated({Check::kRowsOnce});
  // Only a publisher that was restored routes one twice.
  if (++place.line.came[event] > journey.routed) {
    return journey.routed == 0
               ? broken(Check::kBeforeCommit, place, "is not on its publisher's disk", event)
               : broken(Check::kRowsOnce, place, "is stored twice", event);
  }
  auto& reached = place.line.reached[bundle_of(event).owner];
  for (const auto& [number, retry] : journey.places) {
    if (number > reached && retry == again) return void(reached = number);
  }
  broken(Check::kRowsOnce, place, "comes out of its order", event);
}

// --- Rows that leave.

void DurableLedger::check_attempts(const Place& place, outbox::Number number,
                                   std::uint64_t attempts, bool dead) {
  LineHistory::Row& row = place.line.rows.at(number - 1);
  row.dead = dead;
  ledger_.evaluated({Check::kAttempts});
  std::uint64_t due = row.failures;
  if (place.kind == Kind::kInbox) {
    const auto crashes = place.line.head.front.crashes;
    const bool crashed =
        crashes + 1 >= limits::kDurableCrashes && stores_[place.at].ends >= limits::kDurableCrashes;
    due += crashed ? 1 : 0;
    if (dead) ++seen_[crashed ? "DEAD by crashes" : "DEAD in inboxes"];
    if (dead && !crashed && attempts != place.to->record.options.max_attempts)
      broken(Check::kAttempts, place, "is DEAD before its last attempt", row.event);
  } else {
    // An older copy learns that a row was skipped, and not why.
    const bool older = stores_[place.at].restored;
    due = refusals_[{place.at, place.to, number}].size() + (dead && older ? 1 : 0);
    ++seen_[dead ? "DEAD in streams" : "charged in streams"];
    if (dead && !older && inbox(place.to->at, place.to->name).line.came.contains(row.event))
      broken(Check::kRowsOnce, place, "is DEAD and was stored", row.event);
  }
  if (attempts > due || attempts == 0) {
    broken(Check::kAttempts, place,
           "is charged " + std::to_string(attempts) + " attempts for " + std::to_string(due),
           row.event);
  }
}

void DurableLedger::check_leaving(const Place& place, const outbox::Head& now, std::size_t died) {
  const outbox::Head& was = place.line.head;
  const bool stream = place.kind == Kind::kStream;
  const bool by_hand = place.to->fickle || stores_[place.at].drops.contains(place.to->name);
  std::uint64_t through = 0, droppable = 0;
  for (auto i = was.done; i < now.done; ++i) {
    const LineHistory::Row& row = place.line.rows[i];
    const auto age = std::chrono::floor<Millis>(clock_.now() - bundle_of(row.event).born);
    if ((by_hand && i < now.drop_to) || age >= place.to->record.options.expires) ++droppable;
    if (row.handled && !row.dead) ++through;
  }
  for (auto i = was.stream.acked; i < now.stream.acked; ++i) {
    const LineHistory::Row& row = place.line.rows[i];
    if (!row.dead && journeys_[{place.to, row.event}].arrived) ++through;
  }
  const auto sent = now.counts.sent - was.counts.sent;
  if (sent > through)
    broken(stream ? Check::kRowsKept : Check::kRowsHandled, place,
           "counts rows as SENT that nobody took");
  if (stream && sent < through && !any_restored(place))
    broken(Check::kRowsKept, place, "counts rows as dropped that were stored");
  if (now.done - was.done + was.counts.dropped != sent + died + now.counts.dropped)
    broken(Check::kRowsKept, place, "rows leave uncounted");
  if (now.counts.dropped > was.counts.dropped + droppable || now.counts.unreadable > 0)
    broken(Check::kRowsKept, place, "drops rows without a reason");
  if (now.counts.dropped > was.counts.dropped)
    seen_[now.drop_to > was.done ? "dropped" : "expired"] +=
        now.counts.dropped - was.counts.dropped;
  if (now.paused && now.inbox.running_to > was.inbox.running_to)
    broken(Check::kRowsHandled, place, "goes on while it is paused");
  if ((now.counts.diverged > 0 && !any_restored(place)) ||
      (now.counts.lost > 0 && !stores_[place.to->at].restored))
    broken(Check::kMarks, place, "tells of a restore that never was");
}

void DurableLedger::check_bundles(MachineNumber at) {
  const LineHistory& story = stores_[at].story;
  const auto job = [&](Tag tag) { return story.jobs.written().find(*ledger_.job(tag).id); };
  std::map<Tag, unsigned> outputs;
  for (const Bundle& bundle : plan_.bundles) {
    if (bundle.owner != at) continue;
    std::size_t there = 0;
    for (const auto event : bundle.events) there += story.taken.count(event);
    for (const auto tag : bundle.jobs) there += job(tag) != nullptr ? 1 : 0;
    if (bundle.parent != 0) outputs[bundle.parent] += there > 0 ? 1 : 0;
    if (there > 1) ledger_.evaluated({Check::kAllOrNone});
    if (there == 0 || (there == bundle.events.size() + bundle.jobs.size() && !bundle.refused))
      continue;
    ledger_.broken(Check::kAllOrNone,
                   "what begins with event " + std::to_string(bundle.events.front()) +
                       (bundle.refused ? " was refused and is stored" : " is stored in part"));
  }
  for (const auto& [tag, runs] : outputs) {
    const bool succeeded = job(tag) != nullptr && job(tag)->state == JobState::kSucceeded;
    if (runs == (succeeded ? 1 : 0)) continue;
    ledger_.broken(Check::kAllOrNone,
                   "job " + std::to_string(tag) + (succeeded ? " has" : " has not") +
                       " succeeded, with the outputs of " + std::to_string(runs) + " runs");
  }
}

}  // namespace headrace::sim
