// Hides secrets from the process list, in which every user can read a program's arguments. The
// functions overwrite the arguments with asterisks, so copy them first. They are visible until
// then. Call the functions before another thread reads the arguments.
#pragma once

#include <span>
#include <string>

namespace headrace::transport {

// Hides all that follows the scheme of a URL, except in the address of a node or an SQLite file.
// A URL can hold a secret in its user, its path and its query, and may be malformed.
void hide_urls_in_process_list();

// Hides each argument that is none of `kept`.
void hide_arguments_in_process_list(std::span<const std::string> kept);

}  // namespace headrace::transport
