// Deliveries: the runs that have no outcome yet, and the routes that name them. Whoever removes a
// run from the table ends it, so a run has one outcome. Any thread.
#pragma once

#include <unordered_map>

#include "tools/gateway/delivery.h"
#include "tools/gateway/request_tasks.h"

namespace headrace::gateway {

class Deliveries final {
 public:
  Deliveries(Background& background, Log log) : tasks_(background), log_(std::move(log)) {}

  // The body of a consumer's handler.
  JobOutcome start(RunningJob& job, const std::shared_ptr<Worker>& worker);
  Result<void> post_reports(const Request& request);
  Result<void> get_parts(const Request& request);  // Blocks.
  void ask_all_to_stop();
  // Ends the runs of lost workers, and closes their streams. Only one thread may call this.
  // `is_listening` is false if the gateway itself keeps the reports out.
  void end_lost_runs(bool is_listening);

  struct Counts {
    std::uint64_t running = 0, started = 0, lost = 0;
  };
  Counts counts() const;

 private:
  using DeliveryPtr = std::shared_ptr<Delivery>;
  DeliveryPtr find(const Token& token, const std::string& name) const;
  DeliveryPtr claim(const Token& token, const Report& report);
  Json apply(const Token& token, std::vector<Report>& reports);

  RequestTasks tasks_;  // Apart from the router's tasks, so that producers leave room for reports.
  const Log log_;
  mutable std::mutex mutex_;
  std::unordered_map<std::string, DeliveryPtr> by_name_;
  std::uint64_t started_ = 0, lost_ = 0;
};

}  // namespace headrace::gateway
