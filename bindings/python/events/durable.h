// The classes Transaction and Outbox, and the conversion of durable events from Python.
#pragma once

#include "bindings/python/node.h"

namespace headrace::python {

void bind_durable(py::module_& module);
py::object begin_transaction(std::shared_ptr<Host> host);
py::object to_outbox(std::shared_ptr<Host> host);

// `options` may hold headers, retain, local, require, level, id, and durable=True.
DurableEvent to_durable(py::handle topic, py::handle params, py::handle payload,
                        const py::dict& options);
py::object to_stored(const Stored& stored);
// `durable` is None, a name, or a headrace.Durable.
void set_durable(OnOptions& options, const py::object& durable);

}  // namespace headrace::python
