// The encoding of a list of deliveries, which is the same in messages and in the store. The
// functions are pure, and any thread may call them.
#pragma once

#include <vector>

#include "core/wire/codec.h"
#include "headrace/job.h"

namespace headrace::wire {

void put(Writer& out, const std::vector<JobDelivery>& deliveries);
// A malformed list makes the reader fail.
void read(Reader& in, std::vector<JobDelivery>& deliveries);

}  // namespace headrace::wire
