// Relay: events that are published at this node.
#include "core/base/utf8.h"
#include "core/outbox/relay.h"
#include "core/store/keys.h"
#include "core/store/quarantine.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/events.h"
#include "headrace/limits/messages.h"

namespace headrace::outbox {
namespace {

Bytes retained_key(std::string_view topic) {
  return Bytes(keys::space(keys::Space::kRetained).view()).append(topic);
}

bool clears(const EventRow& event) { return event.params.empty() && event.payload.empty(); }

}  // namespace

Result<void> Relay::check(const Now& now, const std::vector<BytesView>& rows, bool of_job) {
  std::size_t bytes = 0, topics = retained_.size(), kept = retained_bytes_;
  std::map<std::string_view, std::size_t> retains;
  for (const auto row : rows) {
    if (ids_.has(lines_.time(now.mono), EventRow::id_of(row))) continue;
    if (!conditions_.room && !of_job) {
      return fail(
          Code::kFull,
          "the disk of node " + config_.name +
              " is full: free some space and publish again; nothing that was stored is lost");
    }
    auto event = *EventRow::read(row);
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
    if (event.has(EventRow::kRetain)) retains[event.topic] = clears(event) ? 0 : row.size();
  }
  if (bytes > limits::kFannedOutBytes) {
    return fail(Code::kFull,
                "the events take " + std::to_string(bytes >> 20) +
                    " MiB with one copy for each destination; the limit for one commit is " +
                    std::to_string(limits::kFannedOutBytes >> 20) + " MiB");
  }
  for (const auto& [topic, size] : retains) {
    if (const auto old = retained_.find(topic); old != retained_.end()) {
      --topics;
      kept -= old->second;
    }
    topics += size > 0 ? 1 : 0;
    kept += size;
  }
  if (retains.empty() || (topics <= limits::kRetainedTopics && kept <= limits::kRetainedBytes))
    return {};
  return fail(
      Code::kFull,
      "a node retains at most " + std::to_string(limits::kRetainedTopics) + " topics and " +
          std::to_string(limits::kRetainedBytes >> 20) +
          " MiB: to clear a topic, publish a retained event without parameters and payload");
}

Result<std::vector<Stored>> Relay::publish(Turn& turn, const std::vector<BytesView>& rows,
                                           bool of_job) {
  if (auto good = check(turn, rows, of_job); !good) return fail(good.error());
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
                      conditions_.routes(), known != Known::kNo, known == Known::kOtherEvent});
    if (stored.back().differs) warn_of_used_id(turn, event);
    if (stored.back().repeated) continue;
    EventRow::set(row_, EventRow::kNamed, false);
    ++seq_;
    turn.batch(Level::kDisk);
    if (!conditions_.routes() || unrouted_->pending() > 0) {
      unrouted_->append(turn, row_);
    } else {
      unrouted_->fan_out(turn, event, route, row_);
    }
    if (event.has(EventRow::kRetain)) retain(turn, event, row_);
    wire::Writer(stored_).u64(route.depth).bin(row_);
  }
  if (row_.capacity() > limits::kChunkBytes) Bytes().swap(row_);
  return stored;
}

void Relay::warn_of_used_id(Turn& turn, const EventRow& event) {
  if (turn.mono < warn_of_ids_at_) return;
  warn_of_ids_at_ = turn.mono + std::chrono::minutes{1};
  turn.note(
      LogCode::warning("durable.id_reused"),
      "a durable event at " + shown(event.topic) + " was not stored, because its id " +
          event.id.hex() +
          " belongs to a different event of the last ten minutes. Give each event an id of its "
          "own. This warning appears at most once a minute");
}

void Relay::tell_stored(Turn& turn) {
  turn.when(turn.after(Level::kDisk), [this, stored = std::exchange(stored_, {})](Turn&) {
    for (wire::Reader in(stored); !in.at_end();) {
      const auto depth = in.u32();
      config_.stored(*EventRow::read(in.bin(stored.size())), depth);
    }
  });
}

void Relay::retain(Turn& turn, const EventRow& event, BytesView row) {
  WriteBatch& batch = lines_.closing(turn, Level::kDisk);
  if (const auto old = retained_.find(event.topic); old != retained_.end()) {
    retained_bytes_ -= old->second;
    retained_.erase(old);
  }
  if (clears(event)) return batch.erase(retained_key(event.topic));
  retained_bytes_ += retained_.emplace(event.topic, row.size()).first->second;
  record::put(batch, retained_key(event.topic), kRowVersion, row);
}

Result<void> Relay::open_retained(Turn& turn, const Snapshot& store) {
  return walk(store, retained_key({}), retained_key({}), [&](BytesView topic, BytesView value) {
    const auto row = unsealed(value);
    if (const auto event = EventRow::read(row)) {
      retained_bytes_ += retained_.emplace(topic, row.size()).first->second;
      config_.stored(*event, {});
    } else {
      const auto why = "the retained event of " + shown(topic) + " is damaged";
      quarantine(turn.batch(Level::kDisk), retained_key(topic), value, why);
      turn.note(LogCode::warning("durable.retained_event_damaged"), why);
    }
    return true;
  });
}

}  // namespace headrace::outbox
