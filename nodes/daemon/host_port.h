// host:port as settings have it, IPv6 addresses in brackets. Pure; any thread.
#pragma once

#include <string>

#include "headrace/error.h"
#include "transport/endpoint.h"

namespace headrace::daemon {

// kInvalid, naming the text.
inline Result<transport::Endpoint> parse_host_port(const std::string& text) {
  auto endpoint = transport::Endpoint::parse("tcp://" + text);
  if (!endpoint || !check_dialable(*endpoint)) {
    return fail(Code::kInvalid, "'" + text + "' is not HOST:PORT, for example 127.0.0.1:514");
  }
  return endpoint;
}

}  // namespace headrace::daemon
