// Reads the bodies of the gateway's requests. The functions are pure, and fail with kInvalid.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/jobs.h"

namespace headrace::gateway {

struct EventBody {
  DurableEvent event{};
  bool is_durable = false;
};

struct RequestBody {
  DurableEvent event{};  // Only the topic, the parameters, the payload and the headers are set.
  Millis timeout{};
};

// Jobs and durable events that are stored all or none.
struct Additions {
  std::vector<JobSpec> jobs{};
  std::vector<DurableEvent> events{};
};

struct WorkBody {
  std::vector<std::string> topics{};  // At least one.
  unsigned parallel = 1;
  std::string label{};
  bool sends_heartbeats = false;
  bool knows_soft_limits = false;
  std::vector<std::string> take_over{};  // The names of deliveries.
};

struct Report {
  std::string delivery{};
  std::optional<JobProgress> progress{};
  std::vector<std::string> log{};
  ParamSet keep{};
  std::optional<JobOutcome> outcome{};
  // Only a success has these. The workflow takes the place of the result.
  Additions additions{};
  std::unique_ptr<Workflow> workflow{};
};

struct ReportsBody {
  std::vector<Report> reports{};
  std::string stream{};  // If set, the request is also a heartbeat of this stream.
  bool takes_jobs = true;
};

Result<JobSpec> read_job_body(std::string_view body);
Result<Additions> read_transaction_body(std::string_view body);
Result<Workflow> read_workflow_body(std::string_view body);
Result<EventBody> read_event_body(std::string_view body);
Result<RequestBody> read_request_body(std::string_view body);
Result<WorkBody> read_work_body(std::string_view body);
Result<ReportsBody> read_reports_body(std::string_view body);

// Apply daemon::continue_trace() to each job and event.
void continue_trace(const Headers& from, Additions& additions);
void continue_trace(const Headers& from, Workflow& workflow);

}  // namespace headrace::gateway
