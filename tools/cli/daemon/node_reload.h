// Reloader: applies the configuration file of a running daemon. The main thread only.
#pragma once

#include <string>
#include <vector>

#include "nodes/daemon/job_consumers.h"
#include "nodes/daemon/reload_report.h"
#include "tools/cli/daemon/node_plan.h"
#include "tools/cli/log_options.h"

namespace headrace::cli {

class Reloader final {
 public:
  struct Parts {
    Node& node;
    daemon::Daemon& daemon;
    daemon::JobConsumers& consumers;
    LogWriter& writer;
  };

  // `arguments` are the command line, which overrides the file. The daemon has started with `plan`.
  Reloader(Arguments arguments, const NodePlan& plan, Parts parts);

  // Checks the whole file first, and changes nothing if the file is invalid. Logs what it reports.
  // With `preview`, it only reports.
  daemon::ReloadReport reload(bool preview);

  // The drain time, as of the last reload.
  Millis drain() const { return drain_; }

 private:
  using Changes = std::vector<daemon::ReloadChange>;

  Result<Changes> try_reload(bool preview);
  Changes option_changes(const daemon::NodeFile& file, const Options& typed) const;
  void log_report(const daemon::ReloadReport& report) const;

  const Arguments arguments_;
  const NodePlan& first_;
  const Parts parts_;
  const Log log_;
  daemon::NodeFile applied_;  // Each part as of the last reload that could apply that part.
  Millis drain_;
};

}  // namespace headrace::cli
