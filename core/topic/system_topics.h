// Questions about the topics under `$sys`, where only Headrace publishes.
#pragma once

#include <string_view>

namespace headrace {

// Whether a registration at a valid pattern may get events of `$sys.job`.
bool hears_of_jobs(std::string_view pattern);

}  // namespace headrace
