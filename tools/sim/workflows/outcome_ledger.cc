#include "tools/sim/workflows/outcome_ledger.h"

#include "core/base/check.h"
#include "core/job_store/outcome_rows.h"
#include "core/job_store/rows.h"
#include "core/job_store/segment.h"

namespace headrace::sim {
namespace {

std::uint64_t count_rows(const Snapshot& rows, keys::Space space) {
  std::uint64_t count = 0;
  const auto cursor = rows.cursor();
  for (cursor->seek(keys::space(space)); cursor->valid() && keys::in_space(cursor->key(), space);
       cursor->next())
    ++count;
  return count;
}

}  // namespace

void OutcomeLedger::submitted(MachineNumber at, const WriteBatch& batch) {
  const auto put = [&](BytesView key, BytesView value) {
    if (keys::in_space(key, keys::Space::kPartOutcome))
      places_[JobId::from_raw(key.substr(1, sizeof(JobId)))].insert(at);
    const auto row = keys::parse_standings(key);
    if (!row) return;
    auto in = job::body_of(value);
    in.boolean();
    job::each_entry(in, [&](unsigned slot, BytesView entry) {
      job::Standing job;
      BytesView tail;
      if (!job::decode_standing(entry, job, tail)) return;
      const std::pair place(at, job::job_at(row->segment, slot));
      if (job.wait) {
        places_[job.wait->key].insert(at);
        wait_keys_[place] = job.wait->key;
      }
      if (job.extended->moved && wait_keys_.contains(place)) moved_.insert(wait_keys_.at(place));
    });
  };
  batch.each(put, [](BytesView) {});
}

std::map<JobId, MachineNumber> OutcomeLedger::failed_parents() const {
  std::map<JobId, MachineNumber> parents;
  for (const auto& machine : machines_) {
    if (has_retired(*machine)) continue;
    for (const auto& [number, row] : machine->shadow().written().jobs) {
      job::Standing job;
      BytesView tail;
      HEADRACE_CHECK(job::decode_standing(row.body, job, tail));
      if (job.wait && job.state != JobState::kSucceeded && !job.extended->removed && !row.retried)
        parents[job.wait->key] = machine->plan().number;
    }
  }
  return parents;
}

OutcomeLedger::Leftovers OutcomeLedger::find_leftovers() const {
  Leftovers found;
  const auto parents = failed_parents();
  for (const auto& machine : machines_) {
    const auto rows = machine->snapshot();
    if (!rows || has_retired(*machine)) continue;
    const MachineNumber here = machine->plan().number;
    const auto keeps = "m" + std::to_string(here) + " keeps ";
    std::uint64_t large_results = 0;
    const auto judge = [&](const JobId& key, const PartOutcome& outcome, bool has_second_row) {
      large_results += has_second_row ? 1 : 0;
      const auto what = keeps + "the outcome of " + outcome.id.hex();
      if (const auto parent = parents.find(key); parent != parents.end()) {
        if (parent->second != here) found.faults.push_back(what + " from its parent");
      } else if (places_.at(key).size() > 1 || moved_.contains(key) || outcome.copy > 0) {
        ++found.unclaimed;  // It may be a duplicate, or come from a retry after the parent's end.
      } else {
        found.faults.push_back(what + " after the end of its parent");
      }
    };
    HEADRACE_CHECK(job::each_outcome(*rows, judge) == 0U);
    if (count_rows(*rows, keys::Space::kWorkflowFact) > 0) found.faults.push_back(keeps + "a fact");
    if (count_rows(*rows, keys::Space::kPartResult) != large_results)
      found.faults.push_back(keeps + "another number of large results than its outcomes need");
  }
  return found;
}

}  // namespace headrace::sim
