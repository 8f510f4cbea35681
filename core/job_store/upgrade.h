// Converts the jobs of a store of format 1, which has a row for each job, into segments. IDs,
// numbers and tokens do not change, and large payloads and results stay where they are.
//
// Call before the store is used. Blocks. Each batch moves whole jobs, so it resumes after a crash.
#pragma once

#include "core/base/log.h"
#include "core/store/store.h"
#include "headrace/ids.h"
#include "headrace/time.h"

namespace headrace::job {

// Does nothing to any other store. A damaged record is logged and left. Fails with kStore or kFull.
// If the cause is an unreadable table or a lack of space, nothing has been changed.
Result<void> upgrade(Store& store, const NodeId& node, const Now& now, const Log& note);

}  // namespace headrace::job
