// The names of this machine's users. Any thread. The functions may block on a directory service.
#pragma once

#include <sys/types.h>

#include <string>

#include "headrace/error.h"

namespace headrace::runtime {

// `name` is a login name or a number. kInvalid: there is no such user.
Result<uid_t> user_named(const std::string& name);
// The login name, or the number if the user has no name.
std::string name_of_user(uid_t user);

}  // namespace headrace::runtime
