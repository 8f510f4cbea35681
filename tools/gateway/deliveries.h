// Deliveries: the runs that have no outcome yet, by their names. Whoever removes a
// run from the table ends it, so a run has one outcome. Any thread.
#pragma once

#include <unordered_map>

#include "tools/gateway/delivery.h"

namespace headrace::gateway {

class Deliveries final {
 public:
  using DeliveryPtr = std::shared_ptr<Delivery>;

  explicit Deliveries(Log log);

  // The body of a consumer's handler.
  JobOutcome start(RunningJob& job, const std::shared_ptr<Worker>& worker);
  DeliveryPtr find(const Token& token, const std::string& name) const;
  // Refuses the reports if one of them is invalid. Otherwise says whether apply() may block.
  Result<bool> check(const Token& token, const std::vector<Report>& reports) const;
  Json apply(const Token& token, std::vector<Report>& reports);  // Returns the answer.
  Result<void> get_parts(const Request& request);                // Blocks.
  void ask_all_to_stop();
  // Ends the runs of lost workers, and closes their streams. Only one thread may call this.
  // `is_listening` is false if the gateway itself keeps the reports out.
  void end_lost_runs(bool is_listening);

  struct Counts {
    std::uint64_t running = 0, started = 0, lost = 0;
  };
  Counts counts() const;

 private:
  DeliveryPtr claim(const Token& token, const Report& report);
  bool is_foreign(const std::string& name) const;
  void warn_of_foreign(const Token& token, const Report& report);

  const std::string prefix_;  // Of the names that this process gives out.
  const Log log_;
  mutable std::mutex mutex_;
  std::unordered_map<std::string, DeliveryPtr> by_name_;
  std::uint64_t started_ = 0, lost_ = 0;
  MonoTime warns_again_at_{};
};

}  // namespace headrace::gateway
