// TagIndex: which segments may have jobs with a tag. It holds the tags of workflows.
//
// The index exists only in memory, so no release can leave it outdated. The unfinished jobs of
// workflows are always in the index. A segment from before the start has the tag kUnread, until the
// first search by tag has read the segment. One thread. Each pair takes about 130 bytes.
#pragma once

#include <cstdint>
#include <set>
#include <utility>

#include "core/job_store/record.h"
#include "headrace/workflow.h"

namespace headrace::job {

class TagIndex final {
 public:
  using Tag = std::uint64_t;  // A hash. A collision costs only the read of a segment.
  using Pairs = std::set<std::pair<std::uint64_t, std::uint64_t>>;
  static constexpr Tag kUnread = 0;

  static Tag tag_of(const JobId& id) { return std::hash<BytesView>{}(id.raw()) | 1U; }
  static void each_tag(const Job& job, const auto& use) {
    if (job.in_workflow()) {
      for (const JobId& id : {job.root(), job.link->renamed_from, job.link->scope}) {
        if (!id.is_zero()) use(tag_of(id));
      }
    }
    for (const std::string_view tag : job.extras->tags) {
      if (!tag.starts_with(kWorkflowTag)) continue;
      if (const auto id = JobId::parse(tag.substr(kWorkflowTag.size()))) use(tag_of(*id));
    }
  }

  void add(Tag tag, std::uint64_t segment) {
    if (by_segment_.insert({segment, tag}).second) by_tag_.emplace(tag, segment);
  }
  void remove(Tag tag, std::uint64_t segment) {
    by_tag_.erase({tag, segment});
    by_segment_.erase({segment, tag});
  }
  void remove(std::uint64_t segment) {
    for (auto at = by_segment_.lower_bound({segment, 0});
         at != by_segment_.end() && at->first == segment;)
      remove(at++->second, segment);
  }
  const Pairs& by_tag() const { return by_tag_; }

 private:
  Pairs by_tag_, by_segment_;
};

}  // namespace headrace::job
