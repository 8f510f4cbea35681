// Relay: events that are published at this node.
#include "core/base/utf8.h"
#include "core/outbox/relay.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/messages.h"

namespace headrace::outbox {
namespace {

// The message does not name the other event's topic, which the caller may not be allowed to see.
Error used_id(const EventRow& event) {
  return {Code::kInvalid, "the event at " + shown(event.topic) + " was not stored: its id " +
                              event.id.hex() +
                              " belongs to an event with another topic, other parameters or "
                              "another payload; give each event its own id or idempotency key"};
}

}  // namespace

Result<void> Relay::check(const Now& now, const std::vector<BytesView>& rows, bool of_job,
                          std::string_view holder) {
  std::size_t bytes = 0;
  RetainedRows::Changes retains;
  RecentIds::Pending named;
  for (const auto row : rows) {
    auto event = *EventRow::read(row);
    if (!of_job) {
      const auto known = ids_.find(lines_.time(now.mono), event, named);
      if (known == RecentIds::Known::kOtherEvent) return fail(used_id(event));
      if (known == RecentIds::Known::kSameEvent) continue;
    }
    if (!conditions_.room && !of_job) {
      return fail(
          Code::kFull,
          "the disk of node " + config_.name +
              " is full: free some space and publish again; nothing that was stored is lost");
    }
    event.node = config_.self;
    event.time = now.wall;
    const auto found = registrations_.route(event).to.size();
    if (found < event.require) {
      return fail(Code::kNotFound, "the event at " + shown(event.topic) +
                                       " was not stored: require is " +
                                       std::to_string(event.require) +
                                       ", but the number of matching durable registrations is " +
                                       std::to_string(found));
    }
    bytes += found * row.size();
    if (event.has(EventRow::kRetain)) retains[event.topic] = event;
  }
  if (bytes > limits::kFannedOutBytes) {
    return fail(Code::kFull,
                "the events take " + std::to_string(bytes >> 20) +
                    " MiB with one copy for each destination; the limit for one commit is " +
                    std::to_string(limits::kFannedOutBytes >> 20) + " MiB");
  }
  return retained_.check(retains, holder);
}

Result<std::vector<Stored>> Relay::publish(Turn& turn, const std::vector<BytesView>& rows,
                                           bool of_job, std::string_view holder) {
  if (auto good = check(turn, rows, of_job, holder); !good) return fail(good.error());
  if (conditions_.routes() && unrouted_->pending() > 0) unrouted_->catch_up(turn);
  std::vector<Stored> stored;
  stored.reserve(rows.size());
  for (const auto row : rows) {
    EventRow::set_origin(row_.assign(row), config_.self, turn.wall, seq_ + 1);
    const auto event = *EventRow::read(row_);
    const auto& route = registrations_.route(event);
    using Known = RecentIds::Known;
    const auto known = of_job ? Known::kNo : ids_.add(lines_.time(turn.mono), event);
    stored.push_back({event.id, Level::kDisk, static_cast<std::uint32_t>(route.to.size()),
                      conditions_.routes(), known != Known::kNo});
    if (stored.back().repeated) continue;
    EventRow::set(row_, EventRow::kNamed, false);
    ++seq_;
    turn.batch(Level::kDisk);
    if (!conditions_.routes() || unrouted_->pending() > 0) {
      unrouted_->append(turn, row_);
    } else {
      unrouted_->fan_out(turn, event, route, row_);
    }
    if (event.has(EventRow::kRetain))
      retained_.put(lines_.closing(turn, Level::kDisk), event, holder);
    wire::Writer(stored_).u64(route.depth).bin(row_).text(holder);
  }
  if (row_.capacity() > limits::kChunkBytes) Bytes().swap(row_);
  return stored;
}

void Relay::tell_stored(Turn& turn) {
  turn.when(turn.after(Level::kDisk), [this, stored = std::exchange(stored_, {})](Turn&) {
    for (wire::Reader in(stored); !in.at_end();) {
      const auto depth = in.u32();
      auto event = *EventRow::read(in.bin(stored.size()));
      event.holder = in.text(limits::kNameBytes);
      config_.stored(event, depth);
    }
  });
}

}  // namespace headrace::outbox
