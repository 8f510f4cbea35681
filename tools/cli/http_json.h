// The JSON responses of the console and of the gateway. Any thread.
#pragma once

#include <string>

#include "headrace/error.h"
#include "nodes/daemon/http/http_server.h"

namespace headrace::cli {

int http_status_of(Code code);
// `text` is JSON without a line end.
daemon::HttpResponse json_response(int status, std::string text);
daemon::HttpResponse error_response(const Error& error);
daemon::HttpResponse error_response(int status, const Error& error,
                                    daemon::HttpHeaders headers = {});

}  // namespace headrace::cli
