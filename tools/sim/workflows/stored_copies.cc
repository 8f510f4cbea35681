#include "tools/sim/workflows/stored_copies.h"

#include <algorithm>

#include "core/job_store/rows.h"

namespace headrace::sim {

std::vector<StoredCopy> stored_copies(const Ledger& ledger, Tag tag, Level level) {
  std::vector<StoredCopy> copies;
  for (MachineNumber machine = 0; machine < ledger.shadows().size(); ++machine) {
    const Shadow& shadow = *ledger.shadows()[machine];
    const Shadow::Image& image = level == Level::kDisk ? shadow.synced() : shadow.written();
    for (const auto& [number, stored_tag] : image.tags) {
      if (stored_tag != tag || !image.jobs.contains(number)) continue;
      const Shadow::Row& row = image.jobs.at(number);
      StoredCopy copy{machine, row.id};
      BytesView result;
      HEADRACE_CHECK(job::decode_standing(row.body, copy.standing, result));
      if (copy.standing.purged || copy.standing.extended->removed) continue;
      if (copy.standing.extended->stop_cause == FactKind::kDuplicate) continue;
      copy.standing.number = number;
      copy.small_result = result;
      copies.push_back(std::move(copy));
    }
  }
  std::ranges::sort(copies, {}, [](const StoredCopy& copy) {
    return std::pair(copy.machine, copy.standing.number);
  });
  return copies;
}

std::vector<WorkflowFact> stored_facts(const Machine& machine) {
  std::vector<WorkflowFact> facts;
  const auto read = [&](BytesView, BytesView row) {
    HEADRACE_CHECK(call::from_bytes(job::body_of(row).rest(), facts.emplace_back()));
    return Result<void>{};
  };
  const auto rows = machine.snapshot();
  HEADRACE_CHECK(!rows || job::each_row(*rows, keys::space(keys::Space::kWorkflowFact), read));
  return facts;
}

std::optional<StoredCopy> newest_copy(const Ledger& ledger, Tag tag) {
  const auto copies = stored_copies(ledger, tag, Level::kDisk);
  const auto newest = std::ranges::find_if(copies, &StoredCopy::is_newest);
  return newest != copies.end() ? std::optional(*newest) : std::nullopt;
}

}  // namespace headrace::sim
