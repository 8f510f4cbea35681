// Shortcuts for the Terms of a job that differs from a plain job only by its headers, as every traced
// job does. The bytes are those of Terms::fields(), but the other fields are encoded only once.
//
// Pure functions, for any thread.
#pragma once

#include "core/job/messages.h"

namespace headrace::job {

// Encodes Terms that have these headers and otherwise their defaults. Empty without headers.
Bytes encode_default_terms(BytesView headers);
// Decodes any Terms into `terms`, which must have its defaults. Returns false for malformed bytes.
bool decode_terms(BytesView encoded, Terms& terms);

}  // namespace headrace::job
