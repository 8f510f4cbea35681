// What this start of the node is called: above every earlier start, as far as anybody can know.
#pragma once

#include "core/store/store.h"
#include "headrace/error.h"
#include "headrace/ids.h"
#include "headrace/time.h"

namespace headrace::runtime {

// Above the last one that `store` knows and above `above`, and on disk when it returns, together
// with `batch`. kStore.
Result<Incarnation> begin_incarnation(Store& store, WallTime now, Incarnation above = 0, WriteBatch batch = {});
// Of a node that keeps nothing: the milliseconds of the wall clock.
Incarnation begin_incarnation(WallTime now, Incarnation above = 0);

}  // namespace headrace::runtime
