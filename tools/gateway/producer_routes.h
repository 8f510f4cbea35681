// The routes that make one call with the token's client. A function either
// returns an error, or answers the request when the cluster has answered.
#pragma once

#include "tools/gateway/request.h"

namespace headrace::gateway {

Result<void> post_job(const Request& request);
Result<void> post_transaction(const Request& request);  // Only this function blocks.
Result<void> post_workflow(const Request& request);
Result<void> get_job(const Request& request);
Result<void> post_event(const Request& request);
Result<void> post_request(const Request& request);

}  // namespace headrace::gateway
