// Headers: string metadata that accompanies the parameters of an event or a job, for example a trace
// context or the format of the payload. The functions here are thread-safe.
//
// Either can have 64 headers (limits::kHeaders) of 16 KiB in total (kHeadersBytes). A name has 1
// to 255 bytes (kParamNameBytes). Names and values are UTF-8. The names `headrace_durable` and
// `headrace_local` are reserved, and a durable or local event has room for only 62 headers. On the
// wire, headers are a msgpack map like the parameters, so selectors read both in the same way.
#pragma once

#include <map>
#include <string>

#include "headrace/bytes.h"
#include "headrace/error.h"

namespace headrace {

using Headers = std::map<std::string, std::string>;

// Returns the wire form, which is empty for no headers. kInvalid names a header that breaks a rule.
Result<Bytes> encode_headers(const Headers& headers);
// Decodes headers that came from another node, and skips whatever is not a valid header.
Headers decode_headers(BytesView encoded);

}  // namespace headrace
