// Searches the stored jobs, page by page. Each page is one background read, bounded in jobs and
// bytes, so that searches and folds alternate, and a closing node need not wait for a whole search.
// Each job is reported once, in a state that it had at some time during the search.
#pragma once

#include <functional>
#include <set>
#include <vector>

#include "core/call/answers.h"
#include "core/job_store/info.h"
#include "core/job_store/segment_index.h"

namespace headrace::job {

struct Search {
  Filter filter;
  std::size_t most_bytes = SIZE_MAX;  // More bytes of results and errors give kFull.
  std::function<bool()> wanted;       // Returning false abandons the search.
  std::function<void(Turn&, Result<FoundJobs>)> done;
  std::set<std::uint64_t> active_segments{};      // See SegmentIndex::after(). The owner sets this.
  std::optional<std::set<std::uint64_t>> only{};  // Reads no jobs but those with these numbers.
  // For a filter with a tag: sees each matching job, on the reading thread.
  std::function<void(const Job& job, JobState state)> visit{};
};

void search(Turn& turn, SegmentIndex& segments, const ViewContext& from, Search search);

}  // namespace headrace::job
