#include "tests/unit/outbox/stream_world.h"

#include <cstdio>
#include <stdexcept>

#include "core/call/event_row.h"

namespace headrace::outbox {
namespace {

void expect(bool holds, const char* else_what) {
  if (!holds) throw std::logic_error(else_what);
}

class Heap final : public Line {
  using Line::Line;
  void move(Turn&) override {}
};

// Of the rows of one part that `batch` puts.
std::vector<EventRow> rows_in(const WriteBatch& batch, LineName::Part part) {
  std::vector<EventRow> rows;
  const auto put = [&](BytesView key, BytesView value) {
    if (!key.starts_with('O') || key[key.size() - 9] != static_cast<char>(part)) return;
    wire::Reader in(unsealed(value));
    for (auto before = part == LineName::Part::kChunk ? 1 : in.array(4) - 1; before > 0; --before)
      in.skip();
    while (!in.at_end()) rows.push_back(EventRow::read(in.bin(value.size())).value());
  };
  batch.each(put, [](BytesView) {});
  return rows;
}

}  // namespace

StreamWorld::StreamWorld(DurableOptions options, std::uint64_t seed, std::uint64_t disk_bytes)
    : options_(options), disk_bytes_(disk_bytes), random_(seed) {
  open(sender);
  open(receiver);
}

void StreamWorld::open(End& end) {
  end.later.clear();
  end.reads.clear();
  while (mistake != "no sync at the opening" && sync(end)) continue;
  end.store = std::make_unique<MemoryStore>();
  for (const auto& batch : end.log) end.store->write(batch, true).value();
  end.turn = Turn(now, end.log.size());
  end.lines =
      std::make_unique<Lines>(random_.next(), now.mono,
                              std::chrono::floor<Micros>(now.mono.time_since_epoch()), disk_bytes_);
  const auto store = end.store->snapshot().value();
  auto found = find_lines(*store, end.turn.batch(Level::kDisk)).value();
  found.push_back({{LineName::Kind::kStream, {}, "bills"}});
  if (&end == &sender) {
    stream = std::make_unique<Stream>(*end.lines, found.front());
    stream->set_options("bills", options_);
    ids_ = std::make_unique<RecentIds>();
    ids_->open(end.lines->time(now.mono), *store).value();
  } else {
    inbox_ = std::make_unique<Heap>(*end.lines, found.front());
    inbox_->set_present(true);
    marks = std::make_unique<Marks>(*end.lines, static_cast<Taker&>(*this));
    marks->open(end.turn, *store).value();
    stored.clear();
    last_serial_ = 0;
    const auto page =
        read_page(*store, inbox_->name(), RowState::kPending, 0, inbox_->head().tail).value();
    for (const auto& one : page.rows) {
      stored.push_back(EventRow::id_of(one.row).low());
      if (!EventRow::is_again(one.row)) last_serial_ = EventRow::read(one.row)->seq;
    }
  }
  stream->meet(true);
}

void StreamWorld::restart(End& end, std::size_t unsynced_kept) {
  end.log.resize(std::min(end.log.size(), end.synced + unsynced_kept));
  open(end);
}

void StreamWorld::restore(End& end) {
  end.log = end.copy.value();
  end.synced = 0;
  end.restored = true;
  if (&end == &sender) unanswered_.clear();
  open(end);
}

void StreamWorld::call(Id id) {
  const auto event = EventId::from_halves(1, id);
  if (ids_->add(sender.lines->time(now.mono), {.id = event}) == RecentIds::Known::kNo) {
    stream->append(sender.turn.at(now),
                   EventRow{.id = event, .seq = ++serial_, .topic = "order"}.bytes());
    ids_->write(sender.lines->closing(sender.turn, Level::kDisk));
  }
  unanswered_.insert(id);
  sender.turn.when(sender.turn.after(Level::kDisk), [this, id](Turn&) { unanswered_.erase(id); });
}

void StreamWorld::publish(std::uint64_t count) {
  for (; count > 0; --count) call(++last_id_);
  end_turn(sender);
}

void StreamWorld::close(std::string_view why) {
  if (std::exchange(closed_, why) != why) marks->tell_all();
}

void StreamWorld::retry() {
  stream->retry(sender.turn, {}, [](Turn&, const Result<std::uint64_t>& count) { count.value(); });
}

std::optional<Refusal> StreamWorld::take(Turn& turn, const std::string&, BytesView row) {
  const auto event = EventRow::read(row).value();
  const Id id = event.id.low();
  offered.emplace_back(id, now.mono);
  expect(synced_at_sender_.contains(id), "a row has left that its sender could still lose");
  if (auto& left = refusing[id]; left > 0) {
    if (left != kUnlimited) --left;
    return Refusal{left == kUnlimited, "not this one"};
  }
  expect(std::ranges::count(stored, id) == 0, "stored twice");
  expect(event.has(EventRow::kAgain) || std::exchange(last_serial_, event.seq) < event.seq,
         "out of order");
  stored.push_back(id);
  inbox_->append(turn, row);
  return {};
}

void StreamWorld::diverged(Turn&, const NodeId&, const std::string&, const Rejoin& rejoin) {
  ++told_diverged;
  told_lost += rejoin.count;
}

void StreamWorld::check_verdicts(const WriteBatch& batch) const {
  for (const auto& row : rows_in(batch, LineName::Part::kSent))
    expect(synced_at_receiver_.contains(row.id.low()), "SENT, and not on the receiver's disk");
  if (sender.restored || receiver.restored) return;
  for (const auto& row : rows_in(batch, LineName::Part::kDead))
    expect(std::ranges::count(stored, row.id.low()) == 0, "DEAD, and stored");
  expect(head().counts.diverged == 0, "diverged, though nothing was restored");
}

void StreamWorld::end_turn(End& end) {
  const auto resume = [&] {
    for (auto& [after, go_on] : std::exchange(end.later, {}))
      after.met({end.log.size(), end.synced})
          ? go_on(end.turn)
          : void(end.later.emplace_back(after, std::move(go_on)));
  };
  end.turn.at(now);
  resume();
  const auto done = head().done, attempts = head().front.attempts;
  end.lines->end_turn(end.turn);
  charges_ += head().front.attempts - (head().done == done ? attempts : 0);
  expect(charges_ <= refusals_.size(), "charged more often than refused");
  if (&end == &receiver) marks->end_turn(end.turn);
  end.lines->invariants();
  &end == &sender ? stream->invariants() : marks->invariants();
  auto output = end.turn.end();
  for (auto& commit : output.commits) {
    if (&end == &sender) check_verdicts(commit.batch);
    end.store->write(end.log.emplace_back(std::move(commit.batch)), true).value();
  }
  std::ranges::move(output.reads, std::back_inserter(end.reads));
  std::ranges::move(output.later, std::back_inserter(end.later));
  End& other = &end == &sender ? receiver : sender;
  for (auto& [after, action] : output.actions) {
    if (const auto* note = std::get_if<Note>(&action)) end.notes += note->text + "\n";
    if (const auto* send = std::get_if<Send>(&action))
      end.later.emplace_back(
          after, [&other, message = send->message](Turn&) { other.mail.push_back(message); });
  }
  resume();
}

bool StreamWorld::sync(End& end) {
  if (end.synced == end.log.size()) return false;
  for (const auto& row : rows_in(end.log[end.synced++], LineName::Part::kChunk))
    (&end == &sender ? synced_at_sender_ : synced_at_receiver_).insert(row.id.low());
  return true;
}

bool StreamWorld::read(End& end) {
  if (end.reads.empty()) return false;
  end.reads.front().task (*end.store->snapshot().value())(end.turn.at(now));
  end.reads.pop_front();
  return true;
}

bool StreamWorld::deliver(End& to, std::size_t which) {
  if (which >= to.mail.size()) return false;
  const Bytes message = std::move(to.mail[which]);
  to.mail.erase(to.mail.begin() + static_cast<std::ptrdiff_t>(which));
  wire::Reader in(message);
  in.array(16);
  const auto kind = static_cast<wire::Kind>(in.u64());
  if (Open open; kind == Open::kKind && read_message(in, open))
    marks->on_open(to.turn.at(now), {}, open);
  if (Rows rows; kind == Rows::kKind && read_message(in, rows))
    marks->on_rows(to.turn.at(now), {}, rows);
  if (Ack ack; kind == Ack::kKind && read_message(in, ack)) {
    if (ack.refusal) refusals_.emplace(ack.sender, ack.refusal->round, ack.mark.number);
    stream->on_ack(now, std::move(ack));
  }
  expect(in.ok(), "a message cannot be read");
  return true;
}

void StreamWorld::run(Millis time) {
  const auto until = now.mono + time;
  for (int steps = 0;; ++steps) {
    expect(steps < 100'000, "it never comes to rest");
    bool busy = false;
    for (End* end : {&sender, &receiver}) end_turn(*end);
    for (End* end : {&sender, &receiver}) {
      if (cut) end->mail.clear();
      busy = sync(*end) || read(*end) || deliver(*end) || busy;
    }
    const auto next = sender.lines->next_timer();
    if (busy || next <= now.mono) continue;
    if (now.mono == until) return;
    now.mono = std::min(next, until);
  }
}

void StreamWorld::fault(std::uint64_t kind, End& end) {
  const auto some = random_.below(end.mail.size() + 1);
  if (kind == 0) restart(end, random_.below(4));
  if (kind == 1 && !end.mail.empty()) end.mail.pop_front();
  if (kind == 2 && some < end.mail.size()) end.mail.push_back(end.mail[some]);
  if (kind == 3) deliver(end, some);
  if (kind == 4)
    end.copy&& random_.chance(0.7)
        ? restore(end)
        : void(end.copy.emplace(end.log.begin(),
                                end.log.begin() + static_cast<std::ptrdiff_t>(end.synced)));
  if (kind == 5) retry();
  if (kind == 6 && random_.chance(0.3) && stream->drop(sender.turn) > 0) {
    for (Id id = 1; id <= last_id_; ++id) dropped_.insert(id);
  }
  if (kind == 7)
    refusing[last_id_ + 1] =
        random_.chance(0.2) ? kUnlimited : static_cast<unsigned>(random_.between(1, 3));
  if (kind == 8) close(random_.chance(0.3) ? "full" : "");
}

void StreamWorld::shake() {
  const auto kinds = random_.next() | random_.next();
  const double faults = random_.unit() / 4;
  for (int step = 0; step < 400; ++step) {
    End& end = random_.chance(0.5) ? sender : receiver;
    const auto what = random_.below(30);
    if (random_.chance(faults)) {
      if (const auto kind = random_.below(9); (kinds >> kind & 1) != 0) fault(kind, end);
    } else if (what < 12) {
      deliver(end);
    } else if (what < 23) {
      sync(end);
    } else if (what < 26) {
      read(end);
    } else if (what < 28) {
      now.mono += Millis{300};
    } else if (what == 28) {
      call(++last_id_);
    } else if (!unanswered_.empty()) {
      call(*unanswered_.begin());
    }
    if (random_.chance(0.8)) end_turn(end);
  }
  close({});
  for (const Id id : std::set(unanswered_)) call(id);
  refusing.erase(last_id_ + 1);
  publish();
  run(std::chrono::minutes{2});
  check_rest();
}

void StreamWorld::check_rest() {
  expect(head().stream.acked == head().tail && head().bytes == 0, "rows are left");
  expect(std::ranges::count(stored, last_id_) == 1, "the stream does not go on");
  if (sender.restored) return;
  std::set<Id> known = dropped_;
  known.insert(stored.begin(), stored.end());
  const auto dead =
      read_page(*sender.store->snapshot().value(), stream->name(), RowState::kDead, 0, head().done)
          .value();
  expect(dead.rows.size() == head().counts.dead, "DEAD rows are miscounted");
  for (const auto& one : dead.rows) known.insert(EventRow::id_of(one.row).low());
  expect(last_id_ - known.size() <= head().counts.lost, "an event is lost without a word");
  if (receiver.restored) return;
  expect(head().counts.sent == stored.size(), "the two ends count differently");
  expect(head().counts.sent + head().counts.dead + head().counts.dropped == last_id_,
         "the counts don't add up");
}

DurableOptions shaken_options() {
  return {.max_attempts = 2, .backoff = Millis{100}, .keep_sent = std::chrono::hours{1}};
}

void late_copy_after_a_rejoin() {
  StreamWorld world;
  world.publish();
  world.run();
  world.sender.copy = world.sender.log;
  world.stream->meet(true);
  world.end_turn(world.sender);
  auto late = world.receiver.mail;
  world.run();
  world.publish();
  world.sync(world.sender);
  world.end_turn(world.sender);
  late.push_back(world.receiver.mail.at(0));
  world.run();
  world.restore(world.sender);
  world.run();
  expect(world.told_diverged == 1, "the mark has not gone back");
  world.receiver.mail = late;
  world.run();
}

void early_skip() {
  StreamWorld world(shaken_options());
  world.publish();
  world.run();
  const Epoch life = world.sender.lines->life();
  world.receiver.mail.push_back(
      to_message(Rows{life, "bills", world.receiver.lines->life(), 1, 1, {life, 2}, life, 1}));
  world.publish(2);
  world.run();
}

bool finds(std::string_view planted) {
  mistake = planted;
  unsigned seed = 0;
  try {
    if (planted == "passed numbers taken") late_copy_after_a_rejoin();  // too rare for chance
    if (planted == "none for a skip") early_skip();
    while (++seed <= 20'000) StreamWorld(shaken_options(), seed).shake();
  } catch (const std::logic_error& broken) {
    std::printf("%s: seed %u: %s\n", planted.data(), seed, broken.what());
    return true;
  }
  std::printf("%s: NOT FOUND\n", planted.data());
  return false;
}

}  // namespace headrace::outbox
