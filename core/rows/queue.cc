#include "headrace/queue.h"

#include <algorithm>
#include <bit>

namespace headrace {
namespace {

constexpr std::size_t kSteps = 8;  // Buckets from one power of two to the next.

std::size_t bucket_of(std::uint64_t micros) {
  const auto shift = static_cast<std::size_t>(std::bit_width(micros / (2 * kSteps)));
  return std::min(shift * kSteps + (micros >> shift), Timing::kBuckets - 1);
}

Micros middle_of(std::size_t bucket) {
  const auto shift = std::max<std::size_t>(bucket / kSteps, 1) - 1;
  return Micros{((2 * (bucket - shift * kSteps) + 1) << shift) / 2};
}

Value seconds(const std::optional<Micros>& span) {
  return span ? Value(std::chrono::duration<double>(*span).count()) : Value();
}

Value value_of(const std::string& text) { return text; }

Value value_of(const Timing& timing) {
  return {{"count", timing.count},
          {"mean", seconds(timing.mean())},
          {"p50", seconds(timing.percentile(50))},
          {"p90", seconds(timing.percentile(90))},
          {"p99", seconds(timing.percentile(99))}};
}

ParamSet value_of(const JobFigures& of) {
  return {{"queued", of.queued},          {"delayed", of.delayed},
          {"active", of.active},          {"unconsumed", of.unconsumed},
          {"oldest", seconds(of.oldest)}, {"oldest_unconsumed", seconds(of.oldest_unconsumed)},
          {"succeeded", of.succeeded},    {"failed", of.failed},
          {"cancelled", of.cancelled},    {"wait", value_of(of.wait)},
          {"run", value_of(of.run)},      {"failed_jobs", of.failed_jobs},
          {"stopped", of.stopped},        {"unhandled", of.unhandled}};
}

Value value_of(const QueuePart& part) { return value_of(part.figures).set("name", part.name); }

Value value_of(const QueueConsumer& of) {
  return {{"node", of.node.hex()},
          {"name", of.name},
          {"topics", of.topics},
          {"slots", of.slots},
          {"barred", of.barred},
          {"run", value_of(of.run)},
          {"hwm", of.hwm},
          {"lwm", of.lwm},
          {"held", of.held},
          {"running", of.running},
          {"succeeded", of.succeeded},
          {"failed", of.failed},
          {"failures_in_a_row", of.failures_in_a_row},
          {"last_error", of.last_error},
          {"paused_until", of.paused_until ? Value(*of.paused_until) : Value()},
          {"reason", of.reason},
          {"why", of.why}};
}

Value value_of(const OwnerInfo& owner) {
  return {{"id", owner.id.hex()},
          {"name", owner.name},
          {"away", owner.away},
          {"unfinished", owner.unfinished ? Value(*owner.unfinished) : Value()},
          {"oldest", seconds(owner.oldest)}};
}

Value value_of(const QueueInfo& queue);

template <typename Row>
Value values_of(const std::vector<Row>& rows) {
  Value::Array values;
  for (const auto& row : rows) values.push_back(value_of(row));
  return values;
}

Value value_of(const QueueInfo& queue) {
  auto all = value_of(queue.figures);
  all.set("name", queue.name)
      .set("type", queue.type)
      .set("options", queue.options)
      .set("why", queue.why)
      .set("home", queue.home.empty() ? Value() : Value(queue.home));
  all.set("owners", values_of(queue.owners)).set("topics", values_of(queue.topics));
  all.set("failing", values_of(queue.failing));
  return all.set("consumers", values_of(queue.consumers));
}

}  // namespace

void Timing::add(Micros duration) {
  const auto micros = static_cast<std::uint64_t>(std::max(duration, Micros{0}).count());
  const auto bucket = bucket_of(micros);
  if (bucket >= buckets.size()) buckets.resize(bucket + 1);
  ++buckets[bucket];
  ++count;
  total_micros += micros;
}

void Timing::merge(const Timing& other) {
  buckets.resize(std::max(buckets.size(), other.buckets.size()));
  for (std::size_t i = 0; i < other.buckets.size(); ++i) buckets[i] += other.buckets[i];
  count += other.count;
  total_micros += other.total_micros;
}

Micros Timing::mean() const { return Micros{count == 0 ? 0 : total_micros / count}; }

Micros Timing::percentile(double percent) const {
  std::uint64_t seen = 0;
  for (std::size_t i = 0; i < buckets.size(); ++i) {
    seen += buckets[i];
    if (seen > 0 && static_cast<double>(seen) * 100 >= percent * static_cast<double>(count))
      return middle_of(i);
  }
  return {};
}

void JobFigures::merge(const JobFigures& other) {
  queued += other.queued;
  delayed += other.delayed;
  active += other.active;
  unconsumed += other.unconsumed;
  oldest = std::max(oldest, other.oldest);
  oldest_unconsumed = std::max(oldest_unconsumed, other.oldest_unconsumed);
  succeeded += other.succeeded;
  failed += other.failed;
  cancelled += other.cancelled;
  succeeded_last_hour += other.succeeded_last_hour;
  failed_jobs += other.failed_jobs;
  stopped += other.stopped;
  unhandled += other.unhandled;
  wait.merge(other.wait);
  run.merge(other.run);
}

Value to_value(const QueueReport& report) {
  auto all = value_of(report.figures);
  all.set("queues", values_of(report.queues)).set("away", values_of(report.away));
  return all.set("suspended_nodes", values_of(report.suspended_nodes));
}

Value to_value(const std::vector<OwnerInfo>& owners) { return values_of(owners); }

}  // namespace headrace
