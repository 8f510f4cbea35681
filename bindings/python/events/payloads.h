// Payloads without copies: the memoryview behind Event.view, and the class Loan. With the GIL.
#pragma once

#include <pybind11/pybind11.h>

#include <optional>

#include "headrace/payload.h"

namespace headrace::python {

namespace py = pybind11;

void bind_payloads(py::module_& module);

// Returns a read-only memoryview that keeps the bytes alive.
py::object to_memoryview(PayloadView view);
py::object to_loan(Loan loan);
// Takes the buffer of a Loan object for publishing. Returns nothing for any other object, or for
// null. Raises Invalid if the loan has already been published.
std::optional<Loan> take_loan(PyObject* object);

}  // namespace headrace::python
