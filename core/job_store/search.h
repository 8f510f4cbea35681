// Looking through all stored jobs, page by page: each is one read of the slow class, bounded in segments and
// bytes, so that searches and folds take turns and a node that closes waits for none.
//
// Each job is told once, as it stood at some time between the question and the answer.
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
  std::size_t most_bytes = SIZE_MAX;  // of results and errors: kFull as soon as they are more
  std::function<bool()> wanted;       // still
  std::function<void(Turn&, Result<FoundJobs>)> done;
  std::set<std::uint64_t> active_segments{};  // See SegmentIndex::after(). The owner sets this.
};

void search(Turn& turn, SegmentIndex& segments, const ViewContext& from, Search search);

}  // namespace headrace::job
