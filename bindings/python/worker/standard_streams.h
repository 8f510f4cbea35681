// Writes to the standard output and error of a worker's process, whose reader may stop reading.
#pragma once

#include <pybind11/pybind11.h>

#include <cstdint>
#include <string_view>

namespace headrace::python {

// Like write(2), but drops and counts the text if the stream takes nothing for a second. Later
// calls drop at once until the stream has room. Call it on any thread, without the GIL.
ssize_t write_or_drop(int descriptor, std::string_view text);
std::uint64_t dropped_lines();  // Since the start of this process.

void bind_standard_streams(pybind11::module_& module);

}  // namespace headrace::python
