// Reads the outcomes of a parent's parts from the parent's owner node.
#pragma once

#include "nodes/control/call_target.h"

namespace headrace::control {

// Returns a page that ends after `read.from`. Blocks, and waits for an owner that restarts.
Result<call::ReadParts::Page> read_part_page(const Line& ask, const call::ReadParts& read);

}  // namespace headrace::control
