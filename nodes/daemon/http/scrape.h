// A scrape: all metrics of one node, and their text in the format of Prometheus.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/call/queue_metrics.h"
#include "headrace/member.h"
#include "headrace/metric.h"
#include "nodes/control/call_target.h"

namespace headrace::daemon {

// The node of a replica set has no HTTP port, so the scrape of its primary includes its work.
struct SetScrape {
  std::vector<Metric> metrics{};  // Only those about jobs, durable events and schedules.
  call::QueueMetrics queues{};
};

struct Scrape {
  NodeId id{};
  std::string name{};
  std::string version{};
  std::vector<Metric> metrics{};
  // Nothing if the node did not answer in time. These metrics need the disk, and the others are
  // most valuable when the disk is in trouble.
  std::optional<call::QueueMetrics> queues{};
  std::string replica_set{};  // The name of the set that the node hosts, if any.
  bool runs_set = false;      // The set's node runs here. If `set` is empty, it did not answer.
  std::optional<SetScrape> set{};
  std::optional<call::DurationHistogram> syncs{};  // Empty until a store has synced.
};

// Asks `member` through `target`. Of the member, only id, name, version and has_store are used.
// Blocks for up to two times `timeout`, or three times for a host of a replica set. Any thread.
Result<Scrape> read_scrape(const std::shared_ptr<CallTarget>& target, const Member& member,
                           Millis timeout);

// Version 0.0.4 of the text format.
std::string prometheus_text(const Scrape& scrape);
std::string prometheus_label(const std::string& name, std::string_view value);  // name="value"

}  // namespace headrace::daemon
