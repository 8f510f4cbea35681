// The class Client, _open_client, and what a worker needs to join a node.
#pragma once

#include <pybind11/pybind11.h>

#include <memory>

#include "bindings/python/open_client.h"

namespace headrace::python {

namespace py = pybind11;

using ClientClass = py::class_<OpenClient, std::shared_ptr<OpenClient>>;

void bind_client(py::module_& module);
// These two are defined beside the methods of Node with the same names.
void bind_client_publish(ClientClass& client);
void bind_client_subscribe(ClientClass& client);

}  // namespace headrace::python
