#pragma once

#include "transport/system/thread.h"

namespace headrace::runtime {

using transport::start_thread;

}  // namespace headrace::runtime
