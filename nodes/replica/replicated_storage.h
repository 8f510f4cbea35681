// The Storage of a set's node. Writes go through the replicated log, and reads go to the primary's
// replica. A failed read or a wrong checksum is reported to the LeadershipPeriod before the reader
// can act on it.
#pragma once

#include <memory>

#include "nodes/replica/leadership_period.h"
#include "nodes/storage/storage.h"

namespace headrace::hosting {

// Both arguments must outlive the result.
std::unique_ptr<runtime::Storage> make_replicated_storage(LeadershipPeriod& leadership,
                                                          Store& replica);

}  // namespace headrace::hosting
