// Keeps C1 control characters out of the program's output, whichever command prints them. Jobs,
// events and names come from other users, and such a character could take over the terminal.
//
// Commands still pass foreign text through printable() or cell(), which also escape line breaks and
// ESC. This filter cannot do that, because commands print those characters themselves.
#pragma once

#include <string_view>

namespace headrace::cli {

// Puts the filter in front of std::cout and std::cerr. Call it once, before any thread starts.
void filter_standard_streams();

// Writes arbitrary data to the standard output. A pipe or a file gets the exact bytes, and a
// terminal gets escapes in place of control characters. A failure shows in the state of std::cout.
void print_data(std::string_view data);

}  // namespace headrace::cli
