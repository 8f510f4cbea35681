// Files that hold one secret, such as a password. Any thread. Reading blocks on the disk.
#pragma once

#include <string>

#include "headrace/error.h"

namespace headrace::database {

// The secret in the contents of such a file. See read_secret_file().
Result<std::string> secret_in(std::string contents);

// The only line of the file at `path`, as UTF-8. The file is UTF-8, or UTF-16 with a byte order
// mark. Blank lines around the secret are dropped, but spaces on its line belong to the secret.
// A leading `~` is the home directory. kInvalid, also if other users can read or change the file.
// No error quotes the contents.
Result<std::string> read_secret_file(const std::string& path);

}  // namespace headrace::database
