// What this start of the node is called: above every earlier start, as far as anybody can know.
#pragma once

#include "core/store/store.h"
#include "headrace/error.h"
#include "headrace/ids.h"
#include "headrace/time.h"

namespace headrace::runtime {

// Above the last one that `store` knows and above `above`, and on disk when it returns, together
// with `batch`. kStore.
// This is a node's first write, so it also raises the store's format. A host has thus raised its own
// store before it opens its replica, and the node of a replica set raises the set's through the log.
Result<Incarnation> begin_incarnation(Store& store, WallTime now, Incarnation above = 0, WriteBatch batch = {});
// Of a node that keeps nothing: the milliseconds of the wall clock.
Incarnation begin_incarnation(WallTime now, Incarnation above = 0);

}  // namespace headrace::runtime
