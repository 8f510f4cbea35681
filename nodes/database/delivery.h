// Delivery: passes rows to the node in order, and decides the outcome of each row.
//
// A batch is one transaction of the node, so that no row overtakes a refused row. A refused batch
// is halved until the row at fault is found. A workflow is a transaction of its own, because it
// may fill one. One thread at a time; calls block.
#pragma once

#include <span>

#include "nodes/database/relay.h"
#include "nodes/database/row.h"
#include "nodes/database/watchdog.h"

namespace headrace::database {

class Delivery final {
 public:
  Delivery(Node& node, const RelayOptions& options, Watchdog& watchdog, std::stop_token stop);

  // Records outcomes up to the first row that must wait. The error says why that row waits.
  Result<void> deliver(std::span<const Row> rows, RowOutcomes& verdicts);
  // Logs how many events were erased without being stored, at most once a minute unless `finally`.
  void report(bool finally);

 private:
  struct Tally {
    std::uint64_t events = 0;
    std::string first_topic{};
    MonoTime report_at{};
  };

  bool needs_destination(const Row& row) const;
  Result<void> deliver_together(std::span<const Row> rows, RowOutcomes& verdicts);
  Result<Committed> store_in_new_queues(const Row& row, const Error& refusal);
  Result<Committed> store_patiently(std::span<const Row> rows, MonoTime until);
  Result<Committed> store(std::span<const Row> rows);
  void judge(std::span<const Row> rows, const Committed& committed, RowOutcomes& verdicts);

  Node& node_;
  const RelayOptions& options_;
  Watchdog& watchdog_;
  const std::stop_token stop_;
  const MonoTime began_;
  Tally repeated_;
};

}  // namespace headrace::database
