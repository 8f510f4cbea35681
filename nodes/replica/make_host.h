// The entry to nodes/replica, for InternalOptions::make_hosting.
#pragma once

#include <memory>

#include "nodes/runtime/hosting.h"

namespace headrace::hosting {

// Reads the remembered Config, so it blocks on the disk. Starts no thread.
std::unique_ptr<runtime::Hosting> make_host(runtime::HostParts parts);

}  // namespace headrace::hosting
