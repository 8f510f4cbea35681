// Values and parameters to msgpack and back: how they travel and lie on disk.
//
// A timestamp is msgpack's extension -1, to the microsecond (finer ones that arrive are rounded
// down). A float32 that arrives is a double. An empty ParamSet is no bytes at all, so that an event
// without parameters costs nothing for them. The maps in a Value keep their given order (see
// ParamSet::with_order()), and the maps in parameters are sorted.
//
// Limits, both ways (headrace/limits.h): kValueDepth containers in one another, kValueElements in
// one of them, kParamNameBytes a name, kParamsBytes in all unless `most` says more. Text and names
// must be UTF-8, names must not repeat. Nothing throws; an error names the place, as in `params.size.x` or `value.3`.
// Memory that decoding takes is bounded by the bytes that really arrived, whatever counts they
// claim. Pure functions; any thread.
#pragma once

#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/limits/messages.h"
#include "headrace/params.h"
#include "headrace/value.h"

namespace headrace {

// kInvalid if it breaks a limit.
Result<Bytes> encode(const ParamSet& params);
Result<Bytes> encode(const Value& value, std::size_t most = limits::kParamsBytes);

// kProtocol if the bytes are not exactly one such value within the limits.
Result<ParamSet> decode_params(BytesView bytes);
Result<Value> decode_value(BytesView bytes, std::size_t most = limits::kParamsBytes);

}  // namespace headrace
