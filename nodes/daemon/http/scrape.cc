#include "nodes/daemon/http/scrape.h"

#include <algorithm>
#include <array>
#include <memory>
#include <string_view>
#include <utility>

#include "core/base/c1_controls.h"
#include "core/call/progress_report.h"
#include "nodes/control/fan_out.h"

namespace headrace::daemon {
namespace {

using QueueRow = call::QueueMetricsRow;

struct QueueSeries {
  const char* name;
  const char* type;
  const char* help;
  std::string (*value)(const QueueRow& queue);
};

struct QueueHistogram {
  const char* name;
  const char* help;
  call::DurationHistogram call::QueueTotals::*of;
};

// Exact, and without trailing zeros.
std::string decimal_seconds(std::uint64_t micros) {
  constexpr std::uint64_t kPerSecond = 1'000'000;
  std::string text = std::to_string(micros / kPerSecond) + '.' +
                     std::to_string(kPerSecond + micros % kPerSecond).substr(1);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text;
}

constexpr std::array<QueueSeries, 12> kQueueSeries{{
    {"headrace_queue_jobs_active", "gauge", "Jobs that were sent to a consumer.",
     [](const QueueRow& queue) { return std::to_string(queue.active); }},
    {"headrace_queue_jobs_delayed", "gauge", "Jobs that wait for a time, a retry or their parts.",
     [](const QueueRow& queue) { return std::to_string(queue.delayed); }},
    {"headrace_queue_jobs_failed_total", "counter",
     "Jobs that finished as GIVEN_UP, ERROR or EXPIRED.",
     [](const QueueRow& queue) { return std::to_string(queue.totals.failed); }},
    {"headrace_queue_jobs_queued", "gauge", "Jobs that are ready and wait for a consumer.",
     [](const QueueRow& queue) { return std::to_string(queue.queued); }},
    {"headrace_queue_jobs_retried_total", "counter",
     "Failed attempts that were followed by a retry.",
     [](const QueueRow& queue) { return std::to_string(queue.totals.retried); }},
    {"headrace_queue_jobs_stopped_total", "counter", "Jobs that were stopped, removed or dropped.",
     [](const QueueRow& queue) { return std::to_string(queue.totals.stopped); }},
    {"headrace_queue_jobs_succeeded_total", "counter", "Jobs that finished as SUCCEEDED.",
     [](const QueueRow& queue) { return std::to_string(queue.totals.succeeded); }},
    {"headrace_queue_jobs_unconsumed", "gauge", "Queued jobs that no reachable node consumes.",
     [](const QueueRow& queue) { return std::to_string(queue.unconsumed); }},
    {"headrace_queue_jobs_unhandled", "gauge",
     "Retained jobs that have failed and were neither retried nor removed.",
     [](const QueueRow& queue) { return std::to_string(queue.unhandled); }},
    {"headrace_queue_oldest_wait_seconds", "gauge", "How long the oldest queued job has waited.",
     [](const QueueRow& queue) { return decimal_seconds(queue.oldest_micros); }},
    {"headrace_queue_suspended", "gauge", "1 if the queue is suspended, otherwise 0.",
     [](const QueueRow& queue) { return std::string(queue.suspended ? "1" : "0"); }},
    {"headrace_queue_target_wait_seconds", "gauge", "The queue's target_wait, or 0 without one.",
     [](const QueueRow& queue) { return decimal_seconds(queue.target_wait_millis * 1000); }},
}};

constexpr std::array<QueueHistogram, 2> kQueueHistograms{{
    {"headrace_queue_run_seconds", "The time from the start of an attempt to its end.",
     &call::QueueTotals::run},
    {"headrace_queue_wait_seconds", "The time from when an attempt was due to its start.",
     &call::QueueTotals::wait},
}};

// The format has no escape for control characters other than the newline.
std::string prometheus_escaped(std::string_view text, bool in_quotes) {
  std::string escaped;
  for (const char c : text) {
    if (c == '\n') {
      escaped += "\\n";
    } else if (c == '\\' || (c == '"' && in_quotes)) {
      escaped += {'\\', c};
    } else {
      escaped += static_cast<unsigned char>(c) < ' ' || c == '\x7f' ? '?' : c;
    }
  }
  return escape_c1_controls(std::move(escaped), C1Escape::kQuestionMark);
}

class PrometheusText final {
 public:
  void family(const std::string& name, const char* type, std::string_view help) {
    name_ = name;
    text_ += "# HELP " + name + ' ' + prometheus_escaped(help, false) + '\n';
    text_ += "# TYPE " + name + ' ' + type + '\n';
  }

  // Adds a sample to the last family.
  void sample(const std::string& labels, const std::string& value, const char* suffix = "") {
    text_.append(name_).append(suffix);
    if (!labels.empty()) text_.append("{").append(labels).append("}");
    text_.append(" ").append(value).append("\n");
  }

  void histogram(const std::string& labels, const call::DurationHistogram& histogram) {
    const auto& bounds = call::DurationHistogram::kBounds;
    std::uint64_t count = 0;
    for (std::size_t i = 0; i < histogram.counts.size(); ++i) {
      count += histogram.counts[i];
      const std::string bound =
          i < bounds.size() ? decimal_seconds(static_cast<std::uint64_t>(Micros(bounds[i]).count()))
                            : "+Inf";
      sample(labels + (labels.empty() ? "" : ",") + prometheus_label("le", bound),
             std::to_string(count), "_bucket");
    }
    sample(labels, decimal_seconds(histogram.total_micros), "_sum");
    sample(labels, std::to_string(count), "_count");
  }

  std::string take() { return std::move(text_); }

 private:
  std::string text_;
  std::string name_;
};

std::string set_label(const Scrape& scrape) {
  return scrape.replica_set.empty() ? "" : prometheus_label("replica_set", scrape.replica_set);
}

// The samples of one family must be adjacent.
void write_node_series(PrometheusText& out, const Scrape& scrape) {
  const std::string of_set = set_label(scrape);
  for (const Metric& metric : scrape.metrics) {
    out.family(prometheus_escaped(metric.name, false),
               metric.kind == MetricKind::kCounter ? "counter" : "gauge", metric.help);
    out.sample(metric.name.starts_with("headrace_replica_") ? of_set : "",
               std::to_string(metric.value));
    if (!scrape.set) continue;
    const auto same = std::ranges::find(scrape.set->metrics, metric.name, &Metric::name);
    if (same != scrape.set->metrics.end()) out.sample(of_set, std::to_string(same->value));
  }
}

void write_queue_series(PrometheusText& out, const Scrape& scrape) {
  std::vector<std::pair<std::string, const QueueRow*>> queues;
  const auto add = [&](const call::QueueMetrics& metrics, const std::string& more_labels) {
    for (const QueueRow& queue : metrics.queues)
      queues.emplace_back(prometheus_label("queue", queue.name) + more_labels, &queue);
  };
  if (scrape.queues) add(*scrape.queues, "");
  if (scrape.set) add(scrape.set->queues, ',' + set_label(scrape));
  if (queues.empty()) return;
  for (const QueueSeries& series : kQueueSeries) {
    out.family(series.name, series.type, series.help);
    for (const auto& [labels, queue] : queues) out.sample(labels, series.value(*queue));
  }
  for (const QueueHistogram& series : kQueueHistograms) {
    out.family(series.name, "histogram", series.help);
    for (const auto& [labels, queue] : queues) out.histogram(labels, queue->totals.*series.of);
  }
}

// The host already reports the disk, the network and the members.
bool is_about_work(const Metric& metric) {
  const std::string& name = metric.name;
  return name.starts_with("headrace_job") || name.starts_with("headrace_durable_") ||
         name.starts_with("headrace_schedule") || name.starts_with("headrace_stalled_") ||
         name == "headrace_store_held";
}

// Both calls must be answered, or else `scrape` is left empty.
void ask_set_node(control::FanOut& nodes, const NodeId& set, std::optional<SetScrape>& scrape) {
  nodes.ask(set, call::ReadMetrics{set}, [&](const Result<std::vector<Metric>>& metrics) {
    if (metrics)
      std::ranges::copy_if(*metrics, std::back_inserter(scrape.emplace().metrics), is_about_work);
  });
  nodes.ask(set, call::ReadQueueMetrics{set}, [&](const Result<Bytes>& body) {
    if (scrape && !(body && call::from_bytes(*body, scrape->queues))) scrape.reset();
  });
}

// An idle store cannot know that its disk hangs. The next scrape shows the outcome.
void probe_store(CallTarget& target, const NodeId& node, Millis timeout) {
  const call::ReadReport probe{node, call::ReadReport::Probe::kWrite};
  static_cast<void>(
      target.try_ask(probe, target.deadline_for(timeout), [](const Result<Answer>&) {}));
}

Result<call::ReplicaView> read_hosted_set(control::FanOut& nodes, const Scrape& scrape) {
  call::ReplicaView view;
  if (std::ranges::count(scrape.metrics, "headrace_replica_hosts", &Metric::name) == 0) return view;
  const auto body = nodes.ask_and_wait(call::ViewReplica{scrape.id});
  if (!body) return fail(body.error());
  if (!call::from_bytes(*body, view))
    return fail(Code::kInternal, "the node's description of its replica set is malformed");
  return view;
}

}  // namespace

Result<Scrape> read_scrape(const std::shared_ptr<CallTarget>& target, const Member& member,
                           Millis timeout) {
  control::FanOut nodes(target, timeout);
  auto metrics = nodes.ask_and_wait(call::ReadMetrics{member.id});
  if (!metrics) return fail(metrics.error());
  Scrape scrape{member.id, member.name, member.version, std::move(*metrics)};
  nodes.set_strict_timeout(timeout);
  const auto hosted = read_hosted_set(nodes, scrape);
  if (!hosted) return fail(hosted.error());
  scrape.replica_set = hosted->name;
  scrape.runs_set = hosted->open;
  if (hosted->open) ask_set_node(nodes, hosted->set, scrape.set);
  scrape.queues.emplace();
  if (member.has_store) {
    nodes.ask(member.id, call::ReadQueueMetrics{member.id}, [&](const Result<Bytes>& body) {
      if (!body || !call::from_bytes(*body, *scrape.queues)) scrape.queues.reset();
    });
    const call::ReadReport probe{member.id, call::ReadReport::Probe::kWrite};
    nodes.ask(member.id, probe, [&](const Result<Bytes>& body) {
      call::NodeReport report;
      call::ProgressReport facts;
      if (body && call::from_bytes(*body, report) && call::from_bytes(report.progress, facts) &&
          facts.syncs.total_micros > 0)
        scrape.syncs = facts.syncs;
    });
  }
  nodes.wait();
  if (hosted->open) probe_store(*target, hosted->set, timeout);
  return scrape;
}

std::string prometheus_label(const std::string& name, std::string_view value) {
  return name + "=\"" + prometheus_escaped(value, true) + '"';
}

std::string prometheus_text(const Scrape& scrape) {
  PrometheusText out;
  out.family("headrace_node_info", "gauge", "Always 1. The labels describe the node.");
  out.sample(prometheus_label("id", scrape.id.hex()) + ',' + prometheus_label("name", scrape.name) +
                 ',' + prometheus_label("version", scrape.version),
             "1");
  out.family("headrace_scrape_complete", "gauge",
             "0 if the metrics of the queues are missing because they came too late, otherwise 1.");
  out.sample("", scrape.queues && (scrape.set || !scrape.runs_set) ? "1" : "0");
  write_node_series(out, scrape);
  if (scrape.syncs) {
    out.family("headrace_store_sync_seconds", "histogram",
               "The time to write a batch and sync it, in the node's store or replica.");
    out.histogram("", *scrape.syncs);
  }
  write_queue_series(out, scrape);
  return out.take();
}

}  // namespace headrace::daemon
