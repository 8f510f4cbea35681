// WebhookRequest: makes the HTTP request for an event from a webhook's settings.
//
// Files with secrets are read for each request. No error quotes a URL, a header or a body.
#pragma once

#include <string>
#include <vector>

#include "nodes/daemon/actions/action.h"
#include "nodes/daemon/actions/placeholder_check.h"
#include "nodes/daemon/actions/secret_setting.h"
#include "nodes/daemon/actions/transfer.h"

namespace headrace::daemon {

class WebhookRequest final {
 public:
  // Takes url, header, body, their `-file` forms, url-template, allow-unfilled, method, ca and
  // timeout. Opens no file.
  static Result<WebhookRequest> take(KeyValues& settings, const ActionPlace& place);

  // The result's body points into `body`. kUnreachable: a file cannot be used now. kInvalid: a
  // value of the event cannot be filled in.
  Result<HttpPost> make(const ClientEvent& event, std::string& body) const;
  // kInvalid: the request would have a placeholder instead of a value.
  Result<void> check_placeholders(const ClientEvent& event) const;

 private:
  Result<void> take_headers(KeyValues& settings, const ActionPlace& place);
  Result<std::vector<std::string>> headers_for(const ClientEvent& event) const;
  Result<std::string> body_for(const ClientEvent& event,
                               const std::vector<std::string>& headers) const;

  HttpPost fixed_;  // The fields that are the same for all events.
  SecretSetting url_, body_;
  bool url_is_template_ = false;  // Otherwise braces in the URL are sent as written.
  bool url_is_literal_ = false;   // The user has set url-template=false.
  PlaceholderCheck placeholders_;
  std::vector<std::string> headers_;
  std::vector<SecretSetting> header_files_;
};

}  // namespace headrace::daemon
