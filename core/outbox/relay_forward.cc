// Relay: waiting events that an operator passes from one stream to another.
//
// A page of rows joins one stream and leaves the other in the same turn. The heads of both streams
// are written together, so a crash neither loses nor repeats a row.
#include "core/base/utf8.h"
#include "core/outbox/relay.h"

namespace headrace::outbox {

struct Relay::Forward {
  Stream* from;
  Stream* to;
  Number last;  // Later rows stay, so that the call ends while events are being published.
  Line::Counted done;
  std::uint64_t count = 0;

  Number last_gone() const { return from->head().tail - from->pending(); }

  void pass_on(Turn& turn, Page& page, Number end) {
    const Head::OfStream& source = from->head().stream;
    const Number shared_after =
        source.namesake == to->name().node ? source.shared_after : kLastNumber;
    Number last_seen = last_gone();
    bool has_gap = false;  // A page leaves out the rows that are missing or damaged.
    for (ArchivedRow& one : page.rows) {
      if (one.number <= last_gone() || one.number > end) continue;
      has_gap |= one.number != std::exchange(last_seen, one.number) + 1;
      if (one.number > shared_after && !EventRow::is_again(one.row)) continue;
      EventRow::set(one.row, EventRow::kChosen, false);  // The new receiver applies its own filter.
      to->append(turn, one.row);
      ++count;
    }
    if (has_gap || last_seen < end) turn.found_damage();
    to->restart_sharing(turn);
    if (end > last_gone()) from->part_with(turn, end);
  }
};

// The registration of `stream` is new or has changed.
void Relay::tell_namesakes(Turn& turn, Stream& stream) {
  const LineName& own = stream.name();
  for (const auto& [to, other] : streams_) {
    if (to.second != own.name || to.first == own.node ||
        registrations_.find(to.first, to.second) == nullptr)
      continue;
    other->share_with(turn, own.node);
    stream.share_with(turn, to.first);
  }
}

Result<Stream*> Relay::registered_stream(const std::string& destination) const {
  std::vector<Stream*> found;
  std::string labels;
  for (const Line* line : destination.empty() ? std::vector<Line*>() : named(destination)) {
    const auto& [kind, node, name] = line->name();
    const Registered* registration = registrations_.find(node, name);
    if (kind != LineName::Kind::kStream || registration == nullptr) continue;
    found.push_back(registration->stream);
    labels += ' ' + name + '@' + node.hex() + " (" + registration->record.node_name + ", " +
              (there_.contains(node) ? "online)" : "offline)");
  }
  if (found.size() == 1) return found.front();
  if (found.empty()) {
    return fail(Code::kNotFound, "node " + config_.name + " has no delivery stream " +
                                     shown(destination) + "; name a stream as NAME@NODE");
  }
  return fail(Code::kInvalid,
              fit_text(shown(destination) + " is registered at several nodes; name one:" + labels,
                       limits::kErrorBytes));
}

Result<void> Relay::check_forward(const Stream& from, const Stream& to) const {
  const Registered* old = registrations_.find(from.name().node, from.name().name);
  const Registered* next = registrations_.find(to.name().node, to.name().name);
  if (old == nullptr || next == nullptr)
    return fail(Code::kNotFound, "one of the durable registrations has just been removed");
  if (old == next || from.name().name != to.name().name ||
      old->record.wanted.topic != next->record.wanted.topic) {
    return fail(Code::kInvalid,
                "events can be forwarded only to a registration at another node that has the same "
                "name and the same topic");
  }
  // Only this stream holds events that were published with `local`, which must stay at their node.
  if (from.name().node == config_.self) {
    return fail(Code::kInvalid,
                "node " + config_.name + " cannot forward the events of its own registration");
  }
  if (!conditions_.room)
    return fail(Code::kFull, "the disk of node " + config_.name + " is full; free some space");
  if (&from == moving_) {
    return fail(Code::kInUse,
                "the events are moving to a replica set; forward them at the set afterwards");
  }
  if (from.head().paused || !there_.contains(from.name().node)) return {};
  return fail(Code::kInUse, "node " + old->record.node_name +
                                " is online; to forward its events nevertheless, pause its "
                                "stream first");
}

void Relay::forward(Turn& turn, const call::ChangeOutbox& call, Line::Counted done) {
  const auto from = registered_stream(call.destination), to = registered_stream(call.to);
  if (!from || !to) return done(turn, fail((from ? to : from).error()));
  forward_page(turn, {*from, *to, (*from)->head().tail, std::move(done)});
}

void Relay::forward_page(Turn& turn, Forward forward) {
  const Number written = forward.from->last_written();
  forward.from->look(turn, RowState::kPending, 0,
                     [this, forward, written](Turn& later, Result<Page> page) mutable {
                       const auto good = check_forward(*forward.from, *forward.to);
                       if (!good || !page)
                         return forward.done(later, fail(good ? page.error() : good.error()));
                       forward.pass_on(
                           later, *page,
                           std::min(page->next != 0 ? page->next : written, forward.last));
                       if (forward.last_gone() >= forward.last)
                         return forward.done(later, forward.count);
                       forward_page(later, std::move(forward));
                     });
}

}  // namespace headrace::outbox
