// The encoding of queue and owner statistics in the replies of calls.
#include "core/call/answers.h"
#include "core/call/fields.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/queues.h"

namespace headrace::call {

template <>
struct Row<Timing> {
  template <typename Fields>
  static void fields(Fields& f, Timing& of) {
    f.number(of.count).number(of.total_micros).numbers(of.buckets, Timing::kBuckets, UINT64_MAX);
  }
};

template <>
struct Row<JobFigures> {
  template <typename Fields>
  static void fields(Fields& f, JobFigures& of) {
    f.number(of.queued).number(of.delayed).number(of.active).number(of.unconsumed);
    f.span(of.oldest).span(of.oldest_unconsumed);
    f.number(of.succeeded).number(of.failed).number(of.cancelled).one(of.wait).one(of.run);
    f.number(of.succeeded_last_hour).number(of.failed_jobs).number(of.stopped).number(of.unhandled);
  }
};

template <>
struct Row<QueuePart> {
  template <typename Fields>
  static void fields(Fields& f, QueuePart& of) {
    f.text(of.name, limits::kTopicBytes).one(of.figures);
  }
};

template <>
struct Row<QueueConsumer> {
  template <typename Fields>
  static void fields(Fields& f, QueueConsumer& of) {
    f.id(of.node)
        .text(of.name, limits::kNameBytes)
        .number(of.number)
        .text(of.topics, limits::kTopicBytes);
    f.number(of.slots).flag(of.barred).one(of.run);
    f.number(of.hwm).number(of.lwm).number(of.held).number(of.running);
    f.number(of.succeeded).number(of.failed).number(of.failures_in_a_row);
    f.bin(of.last_error, limits::kErrorBytes).time(of.paused_until);
    f.text(of.reason, limits::kNameBytes).text(of.why, limits::kErrorBytes);
  }
};

template <>
struct Row<QueueInfo> {
  template <typename Fields>
  static void fields(Fields& f, QueueInfo& of) {
    f.text(of.name, limits::kQueueNameBytes).text(of.type, limits::kNameBytes).params(of.options);
    f.text(of.why, limits::kErrorBytes).one(of.figures);
    f.list(of.topics, limits::kQueueTopics + 1).list(of.consumers, limits::kValueElements);
    f.text(of.home, limits::kNameBytes).list(of.failing, limits::kValueElements);
  }
};

template <>
struct Row<OwnerInfo::Backlog> {
  static void fields(auto& f, OwnerInfo::Backlog& of) {
    f.text(of.queue, limits::kQueueNameBytes).number(of.jobs);
  }
};

template <>
struct Row<OwnerInfo> {
  template <typename Fields>
  static void fields(Fields& f, OwnerInfo& of) {
    f.id(of.id)
        .text(of.name, limits::kNameBytes)
        .flag(of.away)
        .number_or_nil(of.unfinished)
        .span(of.oldest);
    f.list(of.queues, limits::kBacklogQueues).span(of.last_backup).flag(of.revoked);
  }
};

template <>
struct Row<QueueView> {
  template <typename Fields>
  static void fields(Fields& f, QueueView& of) {
    f.list(of.queues, limits::kSettings).list(of.consumers, limits::kValueElements);
    f.list(of.owners, 2 * limits::kSettings)
        .texts(of.suspended_nodes, 2 * limits::kSettings, limits::kNameBytes);
  }
};

Bytes to_body(QueueView view) { return to_bytes(std::move(view)); }
bool from_body(BytesView body, const Terms&, QueueView& answer) { return from_bytes(body, answer); }

}  // namespace headrace::call
