#include "core/call/durable_codec.h"

#include "core/call/fields.h"
#include "core/call/wanted_fields.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace::call {

template <>
struct Row<DurableRecord> {
  static void fields(auto& f, DurableRecord& of) {
    WantedFields wanted{of.wanted};
    DurableOptions& options = of.options;
    f.one(wanted).text(of.node_name, limits::kNameBytes).millis(options.expires);
    f.number(options.disk_percent, 100).number(options.max_attempts).millis(options.backoff);
    f.millis(options.max_backoff)
        .flag(options.freeze)
        .millis(options.keep_sent)
        .number(of.generation);
    // Up to release 0.6 this was the default, so a record must say that the caller chose it.
    constexpr Millis kFormerExpiry = std::chrono::hours{24 * 30};
    bool is_chosen = options.expires == kFormerExpiry;
    f.later(options.drop_oldest, false).later(is_chosen, false);
    if (options.expires == kFormerExpiry && !is_chosen) options.expires = kLongestDuration;
  }
};

template <>
struct Row<Stored> {
  static void fields(auto& f, Stored& of) {
    f.id(of.id).number(of.level, 2).number(of.destinations).flag(of.routed).flag(of.repeated);
  }
};

template <>
struct Row<Committed> {
  static void fields(auto& f, Committed& of) {
    f.list(of.events, limits::kTransactionItems).ids(of.jobs, limits::kTransactionItems);
    f.later_if(!of.repeated_jobs.empty(),
               [&] { f.numbers(of.repeated_jobs, of.jobs.size(), of.jobs.size() - 1); });
  }
};

namespace {

struct DestinationCounts {
  DestinationInfo& of;
  void fields(auto& f) {
    f.number(of.pending).number(of.pending_bytes).number(of.attempts).number(of.dead);
    f.number(of.sent).number(of.dropped).number(of.unreadable).number(of.skipped);
    f.number(of.diverged).number(of.lost).number(of.backlog_percent);
  }
};

struct TopicCount {
  std::string topic{};
  std::uint64_t count = 0;
  void fields(auto& f) { f.text(topic, limits::kTopicBytes).number(count); }
};

}  // namespace

template <>
struct Row<DestinationInfo> {
  static void fields(auto& f, DestinationInfo& of) {
    DestinationCounts counts{of};
    f.text(of.name, limits::kDurableNameBytes).id(of.node).text(of.node_name, limits::kNameBytes);
    f.flag(of.inbox).text(of.topic, limits::kTopicBytes).flag(of.paused);
    f.text(of.why, 2 * limits::kErrorBytes).span(of.oldest).one(counts);
  }
};

template <>
struct Row<OutboxInfo> {
  static void fields(auto& f, OutboxInfo& of) {
    f.flag(of.running).flag(of.held).number(of.unrouted);
    f.list(of.destinations, limits::kValueElements).number(of.no_destination);
    std::vector<TopicCount> topics;
    for (const auto& [topic, count] : of.unmatched_topics) topics.push_back({topic, count});
    f.number(of.unmatched).number(of.unmatched_percent);
    f.list(topics, limits::kListedUnmatchedTopics);
    for (const TopicCount& one : topics) of.unmatched_topics[one.topic] = one.count;
  }
};

template <>
struct Row<OutboxRow> {
  static void fields(auto& f, OutboxRow& of) {
    std::optional time = of.time;
    f.number(of.number).number(of.state, 2).number(of.attempts).text(of.error, limits::kErrorBytes);
    f.id(of.id).text(of.topic, limits::kTopicBytes).time(time).params(of.params);
    f.map(of.headers, limits::kHeadersBytes, limits::kHeadersBytes).number(of.payload_bytes);
    f.bin(of.payload, limits::kDurablePayloadBytes);
    of.time = time.value_or(WallTime{});
  }
};

template <>
struct Row<RowPage> {
  static void fields(auto& f, RowPage& of) { f.list(of.rows, limits::kFindLimit).number(of.next); }
};

Bytes to_body(DurableRecord record) { return to_bytes(std::move(record)); }
Bytes to_body(Committed committed) { return to_bytes(std::move(committed)); }
Bytes to_body(OutboxInfo info) { return to_bytes(std::move(info)); }
Bytes to_body(RowPage page) { return to_bytes(std::move(page)); }
bool from_body(BytesView body, DurableRecord& record) { return from_bytes(body, record); }
bool from_body(BytesView body, Committed& committed) { return from_bytes(body, committed); }
bool from_body(BytesView body, OutboxInfo& info) { return from_bytes(body, info); }
bool from_body(BytesView body, RowPage& page) { return from_bytes(body, page); }

}  // namespace headrace::call
