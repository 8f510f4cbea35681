// The errors for calls whose arguments do not fit. The texts come from headrace/_hints.py.
#pragma once

#include <pybind11/pybind11.h>

#include <string>
#include <string_view>

namespace headrace::python {

// Returns what to write instead of `keyword`. Spaces separate the keywords in `known`.
std::string keyword_hint(std::string_view keyword, std::string_view known);

// Raises the TypeError for a keyword that is not in `known`.
[[noreturn]] void raise_unknown_keyword(const char* function, std::string_view keyword,
                                        std::string_view known);

// Replaces the TypeError with which pybind11 refuses a call, because that error quotes the value of
// every argument and so may show secrets. Call it once, after the module's last definition.
void explain_refusals(const pybind11::module_& module);

}  // namespace headrace::python
