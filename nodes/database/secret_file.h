// Files that hold one secret, such as a password. Any thread. Reading blocks on the disk.
#pragma once

#include <optional>
#include <string>

#include "headrace/error.h"

namespace headrace::database {

// The secret in the contents of such a file. See read_secret_file().
Result<std::string> secret_in(std::string contents);

// The only line of the file at `path`, as UTF-8. The file is UTF-8, or UTF-16 with a byte order
// mark. Blank lines around the secret are dropped, but spaces on its line belong to the secret.
// A leading `~` is the home directory. kInvalid. No error quotes the contents.
Result<std::string> read_secret_file(const std::string& path);

// A warning with its remedy if other users can read the file at `path`. The group may read a file
// that belongs to another user, because that is how an administrator shares a file with a service.
// The credentials of systemd are exempt, because systemd protects them by other means.
std::optional<std::string> exposure_of_secret_file(const std::string& path);

}  // namespace headrace::database
