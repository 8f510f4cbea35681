// The ways in which a Python program can end besides the return of its main thread. With the GIL.
#pragma once

#include <pybind11/pybind11.h>

namespace headrace::python {

// A process of `multiprocessing` ends with os._exit(), which skips the `atexit` functions. Such a
// process calls one function for each `name`.
void call_at_exit_of_child(const char* name, void (*function)());

// Ends the program for a SystemExit that a callback has raised. Returns whether its exit code is 0.
bool request_exit(const pybind11::object& exception);
// A program that is already ending keeps its exit code.
void ignore_exit_requests();

}  // namespace headrace::python
