// Delivery: one run of a job at a worker behind HTTP. The job keeps its slot and its ordering key
// until the worker reports an outcome or is lost, also after a stop. Any thread.
#pragma once

#include <memory>
#include <string>

#include "nodes/handlers/deferred_run.h"
#include "tools/gateway/worker.h"

namespace headrace::gateway {

class Delivery final : public std::enable_shared_from_this<Delivery> {
 public:
  // Call this in the consumer's handler, which must then return JobOutcome::later().
  Delivery(std::string name, RunningJob& job, std::shared_ptr<Worker> worker);

  const std::string& name() const { return name_; }
  // The worker whose stream has got the job, or has taken it over last.
  std::shared_ptr<Worker> worker() const;
  RunningJob job() const { return deferred_.job(); }

  // Writes the job's line, and from then on a line for each stop.
  void send(const std::string& job_line);
  // Closes the previous stream, which the worker no longer reads.
  void move_to(std::shared_ptr<Worker> worker);
  void ask_to_stop();  // With the reason kClosing.
  void renew();
  // Only one thread may call this.
  bool is_lost();

  // kInvalid: the checkpoint would be too large.
  Result<void> check(const Report& report) const;
  // Passes on the progress, the log and the checkpoint. Waits for the store until `deadline`.
  void update(const Report& report, MonoTime deadline);
  bool is_checkpoint_stored() const;
  // The name and the reason, or null unless the run must stop.
  Json stop_order() const;
  // Whether the run has passed its soft time limit, and its worker does not take that for a stop.
  bool has_soft_notice() const;

  // Call only one of these, once.
  void finish(Report& report);
  void finish_as_lost();
  void hand_back() { deferred_.finish(JobOutcome::hand_back()); }

 private:
  void send_news();

  const std::string name_;
  const std::shared_ptr<Worker> origin_;  // Its consumer has the run.
  const DeferredJob deferred_;
  const runtime::DeferredRun run_;
  mutable std::mutex mutex_;
  std::shared_ptr<Worker> worker_;
  std::atomic<MonoTime> heard_at_{runtime::mono_now()};
  std::atomic<std::uint64_t> line_end_{0};  // As Stream::write() returned it.
  std::uint64_t sent_before_ = 0;           // At the last call of is_lost().
  std::atomic<bool> is_reported_{false}, is_closing_{false}, is_checkpoint_refused_{false};
};

// kInvalid: the job's arguments cannot be read.
Result<std::string> job_line(const RunningJob& job, const std::string& delivery, Keys keys);

}  // namespace headrace::gateway
