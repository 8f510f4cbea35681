#include "tools/cli/http_json.h"

#include <utility>

#include "tools/cli/json.h"

namespace headrace::cli {

int http_status_of(Code code) {
  switch (code) {
    case Code::kInvalid: return 400;
    case Code::kForbidden: return 403;
    case Code::kNotFound: return 404;
    case Code::kInUse:
    case Code::kNoStore:
    case Code::kJobFailed: return 409;
    case Code::kFull: return 429;
    case Code::kUnreachable:
    case Code::kClosed: return 503;
    case Code::kTimeout:
    case Code::kOutcomeUnknown: return 504;
    default: return 500;
  }
}

daemon::HttpResponse json_response(int status, std::string text) {
  return {status, std::move(text) + '\n', "application/json"};
}

daemon::HttpResponse error_response(const Error& error) {
  return json_response(http_status_of(error.code), line(error_json(error)));
}

daemon::HttpResponse error_response(int status, const Error& error, daemon::HttpHeaders headers) {
  auto response = error_response(error);
  response.status = status;
  response.headers = std::move(headers);
  return response;
}

}  // namespace headrace::cli
