// KnownAdds: shares the IDs and the unique keys of this owner's jobs with other owners, so that an
// add creates no second job while jobs change their owner. core/engine/succession decides when.
#pragma once

#include "core/call/succession_calls.h"
#include "core/job/owner/tables/job_storage.h"
#include "core/job/owner/tables/outgoing_jobs.h"

namespace headrace::job {

class KnownAdds final {
 public:
  using Entries = std::vector<call::KeepIds::Entry>;
  struct Page {
    Entries ids{};
    std::vector<std::uint32_t> unfinished{};  // The hash_of_key() of each unfinished job's ID.
    std::uint64_t next = 0;                   // The first job number that the page does not cover.
    bool has_more = false;                    // The page has ended because of its size.
  };
  // Each callback may run in a later turn, and gets kStore if the store cannot be read.
  template <typename T>
  using Done = std::function<void(Turn& turn, Result<T> result)>;

  KnownAdds(JobStorage& storage, const OutgoingJobs& outgoing)
      : storage_(storage), outgoing_(outgoing) {}

  void find(Turn& turn, const std::vector<call::FindAdds::Question>& jobs,
            Done<call::FindAdds::Found> done);
  // Lists the IDs that callers have chosen, from the job number `from` up to the first unfinished
  // job. The jobs that have moved to `successor` are left out. `with_unfinished` goes on past unfinished jobs.
  void list(Turn& turn, std::uint64_t from, const NodeId& successor, bool with_unfinished,
            Done<Page> done);
  // Remembers the IDs of another owner's jobs for kIdKept. The turn of `done` syncs them.
  void keep(Turn& turn, const NodeId& sender, const Entries& ids, Done<void> done);
  bool has_keys() const { return storage_.unique_keys().size() > 0; }
  // Whether another owner must go on asking about a key. Only jobs below `number` may be inherited.
  bool has_inherited_keys(std::uint64_t number) const;

 private:
  void store_id(Turn& turn, const call::KeepIds::Entry& entry);

  JobStorage& storage_;
  const OutgoingJobs& outgoing_;
};

}  // namespace headrace::job
