#include "core/job/owner/lifecycle/room_checks.h"

#include <algorithm>
#include <map>
#include <string>
#include <string_view>

#include "core/base/words.h"

namespace headrace::job {

// An add that fills the disk would be refused in the end, after the full disk has hurt other callers.
Result<void> check_disk_space(std::uint64_t bytes, std::uint64_t spare_bytes) {
  constexpr std::uint64_t kFitsIntoReserve = 128 << 10;
  // The store keeps its last two logs until it has written the same data into tables.
  constexpr std::uint64_t kLargestLogs = 16 << 20;
  const std::uint64_t needed = bytes + std::min(bytes, kLargestLogs);
  if (bytes <= kFitsIntoReserve || needed <= spare_bytes) return {};
  return fail(Code::kFull, "the add needs " + format_size(needed) +
                               " while it is written, but the store's disk has only " +
                               format_size(spare_bytes) +
                               " left for jobs; free some space, or add less at once");
}

std::uint64_t least_disk_bytes(std::span<const NewJob> jobs) {
  constexpr std::uint64_t kLeastBytesOfJob = 64;
  std::uint64_t bytes = 0;
  for (const NewJob& job : jobs) {
    if (job.level != Level::kMemory)
      bytes += kLeastBytesOfJob + job.params.size() + job.payload.size();
  }
  return bytes;
}

Result<void> takes_more(const Queue& queue, std::uint64_t length, std::uint64_t jobs,
                        std::uint64_t reserved) {
  const QueueSpec& spec = queue.spec;
  if (spec.draining)
    return fail(Code::kFull,
                "queue " + spec.name + " is being drained and accepts no jobs until it is resumed");
  if (spec.drop_oldest || length + jobs + reserved <= spec.max_length) return {};
  const auto others = reserved == 0 ? ""
                                    : ", and " + std::to_string(reserved) +
                                          " places are reserved for jobs of another node";
  const char* advice = jobs > spec.max_length ? "; add fewer jobs at once"
                                              : "; try again when waiting jobs have started";
  return fail(Code::kFull, "queue " + spec.name + " has no room for " + std::to_string(jobs) +
                               (jobs == 1 ? " more job" : " more jobs") + ": its length is " +
                               std::to_string(length) + " and its max_length is " +
                               std::to_string(spec.max_length) + others + advice +
                               ", or raise max_length");
}

Result<void> check_workflow_fits(std::span<NewJob> jobs, std::size_t index,
                                 const QueueTable& table) {
  while (jobs[index].step->distance > 0) --index;
  std::map<std::string_view, std::uint64_t> by_queue;
  for (NewJob& job : jobs.subspan(index + 1)) {
    if (job.step->distance == 0) break;
    apply_task(job, table);
    if (!job.step->wait && !names_unknown_queue(job, table))
      ++by_queue[table.of(job.topic, job.extras->queue).name];
  }
  for (const auto& [name, parts] : by_queue) {
    const QueueSpec& spec = *table.find(std::string(name));
    if (spec.drop_oldest || parts <= spec.max_length) continue;
    return fail(Code::kInvalid, "the workflow has " + std::to_string(parts) + " parts in queue " +
                                    spec.name + ", whose max_length is " +
                                    std::to_string(spec.max_length) +
                                    "; raise max_length, or split the workflow");
  }
  return {};
}

}  // namespace headrace::job
