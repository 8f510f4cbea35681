#include "core/call/event_row.h"

#include "core/call/fields.h"
#include "core/call/job/job_options.h"
#include "core/call/workflow/item.h"
#include "core/value/value_codec.h"
#include "headrace/endian.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/events.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"
#include "headrace/topic.h"

namespace headrace {
namespace {

constexpr std::size_t kFlagsAt = 16, kNodeAt = 17, kTimeAt = 33, kSeqAt = 41;

Result<void> check_published(const EventRow& event) {
  if (is_system_topic(event.topic))
    return fail(Code::kForbidden, "only Headrace publishes to $sys and below; use another topic");
  if (event.has(EventRow::kLocal) && event.has(EventRow::kRetain))
    return fail(Code::kInvalid, "a `local` event can't be retained, since others would get it");
  if (event.has(EventRow::kReplayed))
    return fail(Code::kInvalid, "a new event cannot be marked as replayed");
  if (event.payload.size() <= limits::kDurablePayloadBytes) return {};
  return fail(Code::kInvalid, "the payload of a durable event has " +
                                  std::to_string(event.payload.size()) + " bytes; the limit is " +
                                  std::to_string(limits::kDurablePayloadBytes));
}

// Returns the row of an item that is an event, or an empty string for a job.
BytesView row_of_item(BytesView item) {
  wire::Reader in(item);
  const auto row = in.bin(limits::kDurableRowBytes);
  return in.ok() ? row : BytesView{};
}

}  // namespace

Bytes with_header(BytesView encoded, std::string_view name, std::string_view text) {
  wire::Reader given(encoded);
  const auto count = given.map(limits::kHeaders);
  Bytes headers;
  wire::Writer(headers).map(count + 1).text(name).text(text).raw(given.rest());
  return headers;
}

Result<void> check_room_for_own(const Headers& headers, BytesView encoded) {
  constexpr std::size_t kMost = limits::kHeaders - 2, kMostBytes = limits::kHeadersBytes - 128;
  if (headers.size() <= kMost && encoded.size() <= kMostBytes) return {};
  return fail(Code::kInvalid,
              "the headers are too large: the limit for a durable or local event is " +
                  std::to_string(kMost) + " headers and " + std::to_string(kMostBytes) +
                  " bytes in total");
}

Bytes EventRow::bytes() const {
  Bytes row;
  row.reserve(2 * kFixedBytes + topic.size() + params.size() + headers.size() + payload.size());
  row.append(id.raw()).resize(kFixedBytes);
  row[kFlagsAt] = static_cast<char>(flags);
  set_origin(row, node, time, seq);
  wire::Writer(row).u64(require).text(topic).bin(params).bin(headers).bin(payload);
  return row;
}

void EventRow::set_origin(Bytes& row, const NodeId& node, WallTime time, std::uint64_t seq) {
  node.raw().copy(&row[kNodeAt], kTimeAt - kNodeAt);
  store_big_endian(&row[kTimeAt], static_cast<std::uint64_t>(time.time_since_epoch().count()));
  store_big_endian(&row[kSeqAt], seq);
}

std::optional<EventRow> EventRow::read(BytesView bytes) {
  if (bytes.size() < kFixedBytes) return {};
  wire::Reader in(bytes.substr(kFixedBytes));
  const EventRow row{id_of(bytes),
                     static_cast<std::uint8_t>(bytes[kFlagsAt]),
                     NodeId::from_raw(bytes.substr(kNodeAt, kTimeAt - kNodeAt)),
                     WallTime{Micros{load_big_endian<std::uint64_t>(&bytes[kTimeAt])}},
                     load_big_endian<std::uint64_t>(&bytes[kSeqAt]),
                     in.u32(),
                     in.text(limits::kTopicBytes),
                     in.bin(limits::kParamsBytes),
                     in.bin(limits::kHeadersBytes),
                     in.bin(limits::kDurablePayloadBytes)};
  if (!in.ok() || !Topic::check(row.topic)) return {};
  return row;
}

Result<void> append_item(Bytes& items, const DurableEvent& event, const EventId& id) {
  if (event.level == Level::kMemory)
    return fail(Code::kInvalid,
                "a durable event cannot have level memory: use level disk or os, or publish a "
                "best-effort event");
  if (auto good = Topic::check(event.topic); !good) return good;
  const auto params = event.params.empty() ? Bytes{} : encode(event.params);
  if (!params) return fail(params.error());
  const auto headers = encode_headers(event.headers);
  if (!headers) return fail(headers.error());
  if (auto room = check_room_for_own(event.headers, *headers); !room) return room;
  const EventRow row{
      .id = id,
      .flags = static_cast<std::uint8_t>(
          (event.retain ? EventRow::kRetain : 0) | (event.local ? EventRow::kLocal : 0) |
          (event.id ? EventRow::kNamed : 0) | (event.require == 0U ? EventRow::kOptional : 0)),
      .require = event.require.value_or(0),
      .topic = event.topic,
      .params = *params,
      .headers = *headers,
      .payload = event.payload};
  return check_published(row).map([&] { wire::Writer(items).bin(row.bytes()); });
}

Result<Items> read_items(BytesView bytes, std::size_t most) {
  Items items;
  std::size_t count = 0;
  for (wire::Reader in(bytes); !in.at_end();) {
    const auto item = in.raw();
    const auto row = row_of_item(item);
    if (const auto event = EventRow::read(row)) {
      if (auto good = check_published(*event); !good) return fail(good.error());
      items.events.push_back(row);
    } else if (is_workflow_item(item)) {
      if (auto good = read_workflow(item, items.jobs); !good) return fail(good.error());
    } else if (!call::from_bytes(item, items.jobs.emplace_back())) {
      in.fail();
    }
    if (!in.ok() || ++count > most)
      return fail(Code::kInvalid, "the list of jobs and events is malformed or too long");
    if (items.jobs.size() > limits::kWorkflowJobs) {
      return fail(Code::kInvalid, "one commit can store at most " +
                                      std::to_string(limits::kWorkflowJobs) +
                                      " jobs, including all jobs of its workflows");
    }
  }
  if (auto good = check_new(items.jobs); !good) return fail(good.error());
  return items;
}

JobSpec to_job_spec(NewJob job) {
  JobSpec spec{.topic = std::move(job.topic),
               .params = decode_params(job.params).value_or(ParamSet{}),
               .payload = std::move(job.payload),
               .priority = job.priority,
               .max_attempts = job.max_attempts,
               .fixed_priority = job.fixed_priority,
               .fixed_attempts = job.fixed_attempts};
  restore_options(*job.extras, spec);
  return spec;
}

DurableEvent to_durable_event(const EventRow& row) {
  const bool is_given = row.require > 0 || row.has(EventRow::kOptional);
  return {.topic = std::string(row.topic),
          .params = decode_params(row.params).value_or(ParamSet{}),
          .payload = Bytes(row.payload),
          .headers = decode_headers(row.headers),
          .require = is_given ? std::optional<unsigned>(row.require) : std::nullopt,
          .retain = row.has(EventRow::kRetain)};
}

bool has_local_event(BytesView items) {
  for (wire::Reader in(items); in.ok() && !in.at_end();) {
    const auto row = row_of_item(in.raw());
    if (row.size() >= EventRow::kFixedBytes && (row[kFlagsAt] & EventRow::kLocal) != 0) return true;
  }
  return false;
}

}  // namespace headrace
