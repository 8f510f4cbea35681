// The OpenAPI 3.1 document of the gateway.
#pragma once

#include <string>

namespace headrace::gateway {

// Returns JSON. The options of a job come from job_options().
std::string openapi_document();

}  // namespace headrace::gateway
