// In Python 3.10, PyObject_Vectorcall is an inline function, which the linker cannot send through
// shields.cc. For that version, the build includes this header before every source of the module.
#pragma once

#include <Python.h>

#include <cstddef>

PyObject* shielded_vectorcall(PyObject* function, PyObject* const* arguments, std::size_t count,
                              PyObject* names);

// NOLINTNEXTLINE(readability-identifier-naming)
#define PyObject_Vectorcall(...) shielded_vectorcall(__VA_ARGS__)
