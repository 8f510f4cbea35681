// Looking through all stored jobs, page by page: each is one read of the slow class, bounded in chapters and
// bytes, so that searches and folds take turns and a node that closes waits for none.
//
// Each job is told once, as it stood at some time between the question and the answer.
#pragma once

#include <functional>
#include <set>
#include <vector>

#include "core/call/answers.h"
#include "core/job_store/chapter_index.h"
#include "core/job_store/info.h"

namespace headrace::job {

struct Search {
  Filter filter;
  std::size_t most_bytes = SIZE_MAX;  // of results and errors: kFull as soon as they are more
  std::function<bool()> wanted;       // still
  std::function<void(Turn&, Result<FoundJobs>)> done;
  std::set<std::uint64_t> active_chapters{};  // See ChapterIndex::after(). The owner sets this.
};

void search(Turn& turn, ChapterIndex& chapters, const Viewpoint& from, Search search);

}  // namespace headrace::job
