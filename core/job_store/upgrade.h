// Brings the jobs of a store of format 1, a row for each, into segments. Ids, numbers and tokens stay, and
// so do large payloads and results, where they are.
//
// Before the store is used; blocks. Each batch moves whole jobs, so after a crash the next call goes on.
#pragma once

#include "core/base/log.h"
#include "core/store/store.h"
#include "headrace/ids.h"
#include "headrace/time.h"

namespace headrace::job {

// Does nothing to any other store. A damaged record is told and left. kStore, kFull; if that is
// for a table which can't be read, or for want of space, nothing has been changed.
Result<void> upgrade(Store& store, const NodeId& node, const Now& now, const Log& note);

}  // namespace headrace::job
