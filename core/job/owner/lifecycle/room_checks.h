// Checks whether the disk and the queues have room for an add.
#pragma once

#include <cstdint>
#include <span>

#include "core/job/owner/lifecycle/add_request.h"
#include "core/job/queues/lane.h"

namespace headrace::job {

std::uint64_t least_disk_bytes(std::span<const NewJob> jobs);
// These two functions fail with kFull.
Result<void> check_disk_space(std::uint64_t bytes, std::uint64_t spare_bytes);
// `reserved` is the room that is kept free for the jobs of other nodes.
Result<void> takes_more(const Queue& queue, std::uint64_t length, std::uint64_t jobs,
                        std::uint64_t reserved);
// Fails with kInvalid if the workflow of `jobs[index]` would not even fit into empty queues.
Result<void> check_workflow_fits(std::span<NewJob> jobs, std::size_t index,
                                 const QueueTable& table);

}  // namespace headrace::job
