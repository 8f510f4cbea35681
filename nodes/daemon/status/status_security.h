// What a survey shows about the security of a cluster. Pure functions.
#pragma once

#include <vector>

#include "nodes/daemon/status/status.h"

namespace headrace::status {

// An unfinished upgrade or replacement of the authority, and a revocation that a member lacks or has
// not saved, are warnings. A network that is plain throughout is a note, with the severity kOk.
std::vector<Trouble> find_security_troubles(const Survey& survey, const Criteria& criteria);

}  // namespace headrace::status
