// The check kStoreFormat: an older release can open a store unless it would misread a workflow.
#pragma once

#include <algorithm>

#include "core/store/meta.h"
#include "tools/sim/machine/machine.h"

namespace headrace::sim {

// A store may keep the format of workflows after its last workflow has left.
inline void check_store_format(Ledger& ledger, const Machine& machine, bool run_has_workflows) {
  const auto rows = machine.snapshot();
  if (!rows) return;
  ledger.evaluated({Check::kStoreFormat});
  const auto format = meta::format_version(*rows).value().value_or(meta::kFormatVersion);
  const bool has_workflow =
      std::ranges::any_of(machine.shadow().written().jobs, [](const auto& row) {
        job::Standing job;
        BytesView tail;
        return job::decode_standing(row.second.body, job, tail) && job.in_workflow();
      });
  if (has_workflow ? format == meta::kWorkflowFormat
                   : run_has_workflows || format == meta::kFormatVersion)
    return;
  ledger.broken(Check::kStoreFormat, "the store of m" + std::to_string(machine.plan().number) +
                                         " has format " + std::to_string(format));
}

}  // namespace headrace::sim
