// Access: who may use the console. A request must name a known host, which defeats DNS rebinding.
// A request for data must also carry the token. Any thread.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/error.h"
#include "transport/endpoint.h"

namespace headrace::console {

std::string random_token();
// The token in the value of an Authorization header. Empty for another scheme.
std::string_view bearer_token(std::string_view header);
// Reads the token in the file, or creates the file with a random token. kInvalid, kForbidden.
Result<std::string> token_from_file(const std::filesystem::path& path);

// Returns the host of HOST or HOST:PORT in lower case, or an empty string if `text` is malformed.
std::string host_name_in(std::string_view text);

struct Access {
  std::string token;  // The token that users know. With --token-file, it outlasts the process.
  // Pages exchange `token` for this one, which ends with the process. An open page keeps sending
  // requests, also to another program that listens on the console's port later.
  std::string page_token = random_token();
  transport::Endpoint listen;
  std::vector<std::string> further_hosts;  // From host_name_in().
  std::string metrics_token;  // Opens only /metrics. Empty without --metrics-token-file.

  // The port does not count, because a tunnel or a proxy has a port of its own.
  bool knows_host(std::string_view host_header) const;
  // The page sends the token in a header of its own, because a proxy that asks for a password needs
  // the header Authorization. Scripts can use either header. Both tokens are accepted.
  bool has_token(std::string_view token_header, std::string_view authorization_header) const;
  bool has_metrics_token(std::string_view authorization_header) const;
};

}  // namespace headrace::console
