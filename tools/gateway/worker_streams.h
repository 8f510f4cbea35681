// WorkerStreams: the workers whose streams are open, and the two routes of workers. Any thread.
#pragma once

#include "tools/gateway/deliveries.h"
#include "tools/gateway/request_tasks.h"

namespace headrace::gateway {

class WorkerStreams final {
 public:
  WorkerStreams(Deliveries& deliveries, Background& background, Log log)
      : deliveries_(deliveries),
        background_(background),
        tasks_(background),
        log_(std::move(log)) {}

  // Blocks until the token has a leaf.
  Result<void> open(const Request& request);
  Result<void> post_reports(const Request& request);
  // Call this a few times a second. It sends pings, and ends the streams that are over.
  void tick();
  // Refuses new streams, and gives the open streams no further jobs.
  void drain();
  void close();
  std::size_t size() const;

 private:
  bool renew_stream(const Token& token, const ReportsBody& body);
  void review(Worker& worker) const;
  void forget_closed();

  Deliveries& deliveries_;
  Background& background_;
  RequestTasks tasks_;  // Apart from the router's tasks, so that producers leave room for reports.
  const Log log_;
  mutable std::mutex mutex_;
  std::unordered_map<std::string, std::shared_ptr<Worker>> workers_;  // By name.
  bool is_draining_ = false;
};

}  // namespace headrace::gateway
