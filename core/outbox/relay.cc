#include "core/outbox/relay.h"

#include "core/base/utf8.h"
#include "headrace/limits/durable.h"

namespace headrace::outbox {
namespace {

constexpr const char* kHeld = "start-up hold: the data directory may be a copy";

bool all_idle(const auto& lines) {
  return std::ranges::all_of(lines, [](const auto& one) {
    return one.second->pending() == 0 || !one.second->why().empty();
  });
}

}  // namespace

Relay::Relay(MonoTime now, Config config)
    : config_(std::move(config)),
      lines_(config_.seed, now, config_.time, config_.disk_bytes),
      there_{config_.self} {}

Relay::~Relay() = default;

Result<void> Relay::open(Turn& turn, const Snapshot& store) {
  const auto lines = find_lines(store, turn.batch(Level::kDisk));
  if (!lines) return fail(lines.error());
  FoundLine unrouted;
  for (const FoundLine& found : *lines) {
    if (found.rebuilt) {
      turn.found_damage();
      turn.note(
          LogCode::warning("durable.state_damaged"),
          "the delivery state of the durable events for '" + found.name.name +
              "' is damaged: its counters restart at 0, and some events may be delivered twice");
    }
    if (found.name.kind == LineName::Kind::kStream) add_stream(found);
    if (found.name == LineName{LineName::Kind::kInbox, {}, found.name.name})
      add_inbox(found).take_back(turn, !config_.reopened);
    if (found.name == unrouted.name) unrouted = found;
  }
  unrouted_ = std::make_unique<Unrouted>(lines_, unrouted, registrations_, unmatched_);
  set_conditions({});
  return marks_.open(turn, store)
      .and_then([&] { return lines_.uptime().open(store, lines_.time(turn.mono)); })
      .and_then([&] { return unmatched_.open(turn, store); })
      .and_then([&] { return ids_.open(lines_.time(turn.mono), store); })
      .and_then([&] {
        return retained_.open(turn, store,
                              [&](const EventRow& event) { config_.stored(event, {}); });
      });
}

Stream& Relay::add_stream(const FoundLine& found) {
  auto& stream = streams_[{found.name.node, found.name.name}];
  if (stream) return *stream;
  stream = std::make_unique<Stream>(lines_, found);
  stream->meet(there_.contains(found.name.node), conditions_.held);
  bound(*stream);
  if (found.name.name != kTransfers) return *stream;
  stream->set_options("the stream of jobs to node " + found.name.node.hex(), {});
  stream->on_settled([this, to = found.name.node](Turn& turn, const auto& refusal) {
    if (carrier_ != nullptr) carrier_->settled(turn, to, refusal);
  });
  return *stream;
}

Result<std::map<NodeId, Bytes>> Relay::carry_for(Carrier& carrier, const Snapshot& store) {
  carrier_ = &carrier;
  std::map<NodeId, Bytes> rows;
  for (const auto& [to, stream] : streams_) {
    if (to.second != kTransfers || stream->pending() == 0) continue;
    const Number last = stream->head().tail;
    auto page = read_page(store, stream->name(), RowState::kPending, last - 1, last);
    if (!page) return fail(page.error());
    rows[to.first] = page->rows.empty() ? Bytes{} : std::move(page->rows.back().row);
  }
  return rows;
}

Inbox& Relay::add_inbox(const FoundLine& found) {
  auto& inbox = inboxes_[found.name.name] = std::make_unique<Inbox>(lines_, found);
  bound(*inbox);
  return *inbox;
}

Inbox& Relay::inbox(const std::string& name) {
  const auto at = inboxes_.find(name);
  return at != inboxes_.end() ? *at->second : add_inbox({{LineName::Kind::kInbox, {}, name}});
}

void Relay::bound(Line& line) const {
  if (line.name().name == kTransfers) return;
  if (&line == moving_) return line.set_bound(0, "its events are moving to a replica set");
  const bool stopped = !running_ && line.name().kind == LineName::Kind::kStream;
  line.set_bound(conditions_.held || stopped ? 0 : kLastNumber,
                 conditions_.held ? kHeld : "the relay is stopped");
}

void Relay::set_conditions(const Conditions& conditions) {
  if (std::exchange(conditions_, conditions).held != conditions.held) {
    for (Line* line : named({})) bound(*line);
    for (const auto& [to, stream] : streams_)
      stream->meet(there_.contains(to.first), conditions.held);
  }
  unrouted_->set_bound(conditions.routes() ? kLastNumber : 0);
  unmatched_.set_routes(conditions.routes());
  for (const auto& [name, inbox] : inboxes_) inbox->set_room(conditions.room);
  marks_.tell_all();
}

void Relay::meet(const NodeId& node, bool there) {
  there ? void(there_.insert(node)) : void(there_.erase(node));
  for (auto at = streams_.lower_bound({node, {}}); at != streams_.end() && at->first.first == node;
       ++at)
    at->second->meet(there, conditions_.held);
}

void Relay::set_registration(Turn& turn, const NodeId& node, const std::string& name,
                             std::optional<DurableRecord> record) {
  const bool own = node == config_.self;
  unmatched_.on_registration();
  if (!record) {
    // The registration may return with the same generation, without the events of the meantime.
    for (const auto& [to, stream] : streams_) {
      if (to.second == name && stream->head().stream.namesake == node) stream->share_with(turn, {});
    }
    if (!registrations_.remove(node, name)) return;
    streams_.at({node, name})->drop(turn);
    if (!own) return;
    turn.act(DurableEnded{name});
    if (inbox(name).head().inbox.spent) return;
    inbox(name).set_generation(turn, inbox(name).head().generation + 1);
    return turn.note(LogCode::warning("durable.registration_removed"),
                     "the durable registration " + name + " was removed by an operator");
  }
  auto made = Registered::make(node, name, std::move(*record));
  if (!made) {
    return turn.note(LogCode::warning("durable.registration_invalid"),
                     made.error().message + "; this registration is ignored");
  }
  made->stream = &add_stream({{LineName::Kind::kStream, node, name}});
  made->stream->set_options(name + "@" + made->record.node_name, made->record.options);
  const bool is_new = made->stream->head().generation != made->record.generation;
  const Registered* before = registrations_.find(node, name);
  if (is_new || (before != nullptr && call::to_body(before->record) != call::to_body(made->record)))
    tell_namesakes(turn, *made->stream);
  if (is_new) {
    made->stream->set_generation(turn, made->record.generation);
    made->stream->meet(there_.contains(node), conditions_.held);
  }
  if (own) {
    made->inbox = &inbox(name);
    inbox(name).set_generation(turn, made->record.generation);
    inbox(name).set_options(name + "/inbox", made->record.options);
    if (inbox(name).head().inbox.spent) spent_.push_back(name);
  }
  registrations_.set(name, std::move(*made));
}

// --- Incoming messages.

bool Relay::receive(Turn& turn, const NodeId& from, wire::Kind kind, wire::Reader& in,
                    const call::Join& join) {
  if (kind == Open::kKind) {
    Open open;
    if (!read_message(in, open)) return true;
    const bool carried = open.name == kTransfers && carrier_ != nullptr;
    marks_.on_open(turn, from, open, carried && carrier_->holds_rows_of(from));
  } else if (kind == Rows::kKind) {
    Rows rows;
    if (!read_message(in, rows, &join)) return true;
    const bool carried = rows.name == kTransfers && carrier_ != nullptr;
    carried ? carrier_->on_rows(turn, from, std::move(rows)) : take_rows(turn, from, rows);
  } else if (kind != Ack::kKind) {
    return false;
  } else if (Ack ack; read_message(in, ack)) {
    if (const auto at = streams_.find({from, ack.name}); at != streams_.end())
      at->second->on_ack(turn, std::move(ack));
  }
  return true;
}

std::string_view Relay::closed(const NodeId& from, const std::string& name,
                               std::uint64_t generation) const {
  if (conditions_.held) return "its node is in a start-up hold: the data directory may be a copy";
  const Registered* registration = registrations_.find(config_.self, name);
  if (registration != nullptr && generation != 0 && generation < registration->record.generation)
    return "the registration was removed and created again";
  if (registration != nullptr && inboxes_.at(name)->is_full()) {
    full_inboxes_.insert(inboxes_.at(name).get());
    return "its inbox has reached the limit `disk_percent`";
  }
  // A transfer batch is refused instead. A closed window would keep its jobs frozen at the sender.
  if (conditions_.room || name == kTransfers) return {};
  // This node's own rows give their space back only by way of the callback.
  const Inbox* inbox =
      from == config_.self && registration != nullptr ? inboxes_.at(name).get() : nullptr;
  const bool drains =
      inbox != nullptr && inbox->why().empty() && inbox->head().bytes < limits::kStreamWindowBytes;
  return drains ? "" : "its disk is full";
}

std::optional<Refusal> Relay::take(Turn& turn, const std::string& name, BytesView row) {
  if (name == kTransfers && carrier_ != nullptr) return carrier_->take_transfer(turn, row);
  const auto at = inboxes_.find(name);
  const bool known = at != inboxes_.end();
  if (known && at->second->head().inbox.spent) return {};
  const Registered* registration = registrations_.find(config_.self, name);
  // A store restored from before the registration learns of the registration from other nodes.
  if (registration == nullptr) {
    const bool had = known && at->second->head().generation > 0;
    return Refusal{had && conditions_.view, "node " + config_.name + " has no such registration"};
  }
  const auto event = EventRow::read(row);
  if (!event) return Refusal{true, "it cannot be read"};
  at->second->offer(turn, *registration, *event, row);
  // The event plane has already counted a best-effort event.
  if (!event->has(EventRow::kPlain)) ++topics_.of(event->topic).delivered;
  if (at->second->head().inbox.spent) spent_.push_back(name);
  return {};
}

void Relay::hear_plain(Turn& turn, const std::string& name, BytesView row) {
  if (conditions_.room && !take(turn, name, row)) return;
  ++inbox(name).counts(turn).dropped;
  if ((conditions_.room && !row.empty()) || turn.mono < tell_drops_at_) return;
  tell_drops_at_ = turn.mono + std::chrono::seconds{10};
  turn.note(
      LogCode::warning("durable.event_dropped"),
      "the durable registration " + shown(name) + " has dropped a best-effort event, because " +
          (conditions_.room ? "its payload is above 16 MiB; receive such events without `durable`"
                            : "the disk is full"));
}

void Relay::skipped(Turn& turn, const NodeId& from, const std::string& name, std::uint64_t rows) {
  if (registrations_.find(config_.self, name) == nullptr) return;
  inbox(name).counts(turn).skipped += rows;
  if (turn.mono < tell_skips_at_) return;
  tell_skips_at_ = turn.mono + std::chrono::seconds{1};
  turn.note(LogCode::warning("durable.events_skipped"),
            name + "/inbox: events of node " + from.hex() +
                " will not arrive, because that node dropped them or marked them DEAD: " +
                std::to_string(inbox(name).head().counts.skipped) + " so far");
}

void Relay::diverged(Turn& turn, const NodeId& from, const std::string& name,
                     const Rejoin& rejoin) {
  const auto lost = rejoin.count;
  if (name == kTransfers) {
    const auto jobs = rejoin.lost_jobs > 0 ? std::to_string(rejoin.lost_jobs) + " jobs" : "jobs";
    return turn.note(LogCode::warning("job.transfer_diverged"),
                     lost > 0 ? "this store was restored from an older copy, and lacks " + jobs +
                                    " that node " + from.hex() + " had sent"
                              : "node " + from.hex() +
                                    " was restored from an older copy, and may send jobs again");
  }
  // The copy may be older than the registration.
  if (inboxes_.contains(name) || (lost > 0 && name.find('\0') == std::string::npos)) {
    ++inbox(name).counts(turn).diverged;
    inbox(name).counts(turn).lost += lost;
  }
  turn.note(LogCode::warning("durable.inbox_diverged"),
            name + "/inbox has diverged from node " + from.hex() + ": " +
                (lost > 0 ? "this store was restored from an older copy, and lacks " +
                                std::to_string(lost) + " of its events"
                          : "the store of that node was restored from an older copy"));
}

// --- Turns.

void Relay::leave(Turn& turn) {
  lines_.uptime().save_last(turn, lines_.time(turn.mono));
  for (const auto& [name, inbox] : inboxes_) {
    inbox->set_present(false);
    inbox->take_back(turn, false);
  }
}

bool Relay::callbacks_idle() const {
  return std::ranges::none_of(inboxes_, [](const auto& one) { return one.second->busy(); });
}

bool Relay::streams_idle() const { return !unmatched_.is_releasing() && all_idle(streams_); }
bool Relay::inboxes_idle() const { return all_idle(inboxes_); }

WriteBatch Relay::seal(Turn& turn) {
  if (ids_.changed()) ids_.write(lines_.closing(turn, Level::kDisk));
  return lines_.seal(turn);
}

void Relay::end_turn(Turn& turn) {
  if (ids_.changed()) ids_.write(lines_.closing(turn, Level::kDisk));
  unmatched_.end_turn(turn);
  lines_.end_turn(turn);
  if (std::erase_if(full_inboxes_, [](const Inbox* one) { return !one->is_full(); }) > 0)
    marks_.tell_all();
  marks_.end_turn(turn);
  if (!stored_.empty()) tell_stored(turn);
  if (!passes_.empty()) end_passes(turn);
}

MonoTime Relay::next_timer() const {
  return std::min(lines_.next_timer(), unmatched_.next_timer());
}

}  // namespace headrace::outbox
