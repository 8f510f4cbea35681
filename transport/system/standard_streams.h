// Keeps Headrace's files and sockets away from descriptors 0, 1 and 2.
#pragma once

namespace headrace::transport {

// Opens /dev/null in place of each standard stream that is closed. Otherwise the next file or
// socket would get the stream's descriptor, and whatever the program prints would be written into
// that file. Output is then discarded, and reading the input still fails. Call this before anything
// is opened.
void fill_standard_streams();

}  // namespace headrace::transport
