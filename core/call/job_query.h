// What a search asks of one owner beyond its JobFilter, and the filter's fields since release 0.1.
#pragma once

#include "headrace/job.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace {

struct JobQuery {
  enum class Detail : std::uint8_t {
    kAsReleased,  // what release 0.1 tells; none of the other fields is sent
    kAll,
    kBrief,  // without results, errors, parameters and notes
    kCount,  // no rows, and no limit
  } detail = Detail::kAsReleased;
  NodeId owner{};  // zero: the store of the node that is asked, or its owner's
  std::uint64_t above = 0, below = UINT64_MAX;  // numbers of jobs
};

// Whether an owner of release 0.1 would pass over some of it.
bool is_beyond_release(const JobFilter& filter);

namespace call {

struct QueryFields {
  JobFilter& filter;
  JobQuery& query;

  template <typename Fields>
  void fields(Fields& f) {
    f.id(query.owner).number(query.above).number(query.below);
    f.numbers(filter.states, limits::kFilterStates, static_cast<std::uint64_t>(kLastJobState));
    f.text(filter.queue, limits::kQueueNameBytes).text(filter.where, limits::kSelectorBytes);
    f.text(filter.key, limits::kJobKeyBytes)
        .text(filter.tag, limits::kNameBytes)
        .text(filter.id_part, 2 * sizeof(JobId));
    f.time(filter.since).time(filter.until).number(filter.min_attempts).number(filter.max_attempts);
  }
};

}  // namespace call
}  // namespace headrace
