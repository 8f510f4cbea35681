// What nobody is shown: passwords among settings, and all of a URL but its scheme, host and port.
// Chat services keep the secret of a webhook in the path. Pure functions; any thread.
#pragma once

#include <string>
#include <string_view>

#include "core/wire/registration_calls.h"

namespace headrace::daemon {

// `url` with `***` for its user and password, and for all that follows the port. The URL may be
// malformed or lack a scheme. If no host can be made out, only the scheme is shown.
std::string shown_url(std::string_view url);
// `text` with shown_url() for each URL in it.
std::string without_secrets(std::string_view text);
// The same of a registration's settings, whose passwords, bodies and header values are left out.
wire::RegistrationText without_secrets(wire::RegistrationText text);

}  // namespace headrace::daemon
