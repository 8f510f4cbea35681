// Relay: events that are published at this node.
#include "core/base/reason.h"
#include "core/base/utf8.h"
#include "core/outbox/relay.h"
#include "core/topic/system_topics.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/messages.h"

namespace headrace::outbox {
namespace {

// The message does not name the other event's topic, which the caller may not be allowed to see.
Error used_id(const EventRow& event) {
  return {Code::kInvalid, "the id " + event.id.hex() +
                              " belongs to an event with another topic, other parameters or "
                              "another payload: give each event its own id or idempotency key"};
}

}  // namespace

bool Relay::lacks_match(const EventRow& event) const {
  return event.needs_match() &&
         !registrations_.matches(event.topic,
                                 event.has(EventRow::kLocal) ? &config_.self : nullptr);
}

Result<void> Relay::check_route(const EventRow& event, const Registrations::Route& route,
                                Source source) {
  const auto refused = [&] { return "the event at " + shown(event.topic) + " was not stored: "; };
  if (route.to.size() < event.require) {
    return fail(Code::kNotFound, refused() + "require is " + std::to_string(event.require) +
                                     ", but the number of matching durable registrations is " +
                                     std::to_string(route.to.size()));
  }
  for (const Registered* to : route.to) {
    const auto limit = to->stream->backlog_limit();
    // Nobody would learn that an alarm was refused, and each failed job has only one.
    if (limit == 0 || to->backlog_bytes() < limit || event.topic == kJobAlarmTopic) continue;
    return fail(Code::kFull, Reason::kBacklogFull,
                refused() + "the backlog of the durable registration " + to->stream->name().name +
                    '@' + to->record.node_name + " at node " + config_.name +
                    " has reached its limit of " + format_size(limit) +
                    "; let its receiver catch up, delete the backlog with `headrace outbox drop`, "
                    "or register with a higher `disk_percent` or with `drop_oldest`");
  }
  // An unrouted event may still find a registration, and is kept if it does not.
  if (route.is_matched || !event.needs_match() || !conditions_.routes()) return {};
  if (source == Source::kCaller) {
    return fail(Code::kNotFound,
                refused() +
                    "no durable registration matches; register its receiver first, or pass "
                    "require=0 (--require 0) if the event may be lost");
  }
  if (unmatched_.has_room_for(event) || (source == Source::kJob && config_.has_listener(event)))
    return {};
  return fail(Code::kFull, Reason::kBacklogFull,
              refused() + "no durable registration matches, and the unmatched events at node " +
                  config_.name + " have reached their limit; register their receivers, delete " +
                  "them with `headrace outbox drop '>/unmatched'`, or publish with require=0");
}

Result<void> Relay::check(const Now& now, const std::vector<BytesView>& rows, Source source,
                          std::string_view holder) {
  const bool of_job = source == Source::kJob;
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
      return fail(Code::kFull,
                  "the disk of node " + config_.name +
                      " is full: free some space and publish again; no stored event is lost");
    }
    event.node = config_.self;
    event.time = now.wall;
    const auto& route = registrations_.route(event);
    if (auto good = check_route(event, route, source); !good) return good;
    bytes += route.to.size() * row.size();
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
                                           Source source, std::string_view holder) {
  const bool of_job = source == Source::kJob;
  if (auto good = check(turn, rows, source, holder); !good) return fail(good.error());
  if (conditions_.routes() && unrouted_->pending() > 0) unrouted_->catch_up(turn);
  std::vector<Stored> stored;
  stored.reserve(rows.size());
  for (const auto row : rows) {
    EventRow::set_origin(row_.assign(row), config_.self, turn.wall, seq_ + 1);
    auto event = *EventRow::read(row_);
    const auto& route = registrations_.route(event);
    using Known = RecentIds::Known;
    const auto known = of_job ? Known::kNo : ids_.add(lines_.time(turn.mono), event);
    stored.push_back({event.id, Level::kDisk, static_cast<std::uint32_t>(route.to.size()),
                      conditions_.routes(), known != Known::kNo});
    if (stored.back().repeated) continue;
    EventRow::set(row_, EventRow::kNamed, false);
    ++seq_;
    turn.batch(Level::kDisk);
    if (of_job && !route.is_matched && event.needs_match() && config_.has_listener(event)) {
      event.flags |= EventRow::kOptional;
      EventRow::set(row_, EventRow::kOptional);
    }
    if (!conditions_.routes() || unrouted_->pending() > 0 || unmatched_.holds_routing()) {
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
