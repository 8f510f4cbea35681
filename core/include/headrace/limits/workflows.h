// The limits of workflows.
#pragma once

#include <cstddef>

namespace headrace::limits {

// One commit stores all jobs, and their state records must fit into it. The limit leaves room for
// 100,000 parts and their parents. It also applies to all jobs of a transaction together.
inline constexpr std::size_t kWorkflowJobs = 120'000;
// The longest chain from the root to a part. Programs walk the tree recursively.
inline constexpr std::size_t kWorkflowLevels = 1'000;
// A page of outcomes ends at either limit, and has at least one outcome.
inline constexpr std::size_t kPartsInPage = 4'096;
inline constexpr std::size_t kPartPageBytes = 1 << 20;

}  // namespace headrace::limits
