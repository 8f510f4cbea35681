#include "bindings/python/events/snapshots.h"

#include <algorithm>

#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/shared_memory.h"

namespace headrace::python {
namespace {

// The same kinds of values as in to_value().
py::object snapshot_of(py::handle value, std::size_t depth) {
  auto* const raw = value.ptr();
  if (depth > limits::kValueDepth) raise_invalid("nested too deeply");
  if (PyDict_Check(raw)) {
    py::dict copy;
    for (const auto& [key, item] : py::reinterpret_borrow<py::dict>(value))
      copy[key] = snapshot_of(item, depth + 1);
    return copy;
  }
  if (PyList_Check(raw) || PyTuple_Check(raw)) {
    py::list copy;
    for (const auto& item : value) copy.append(snapshot_of(item, depth + 1));
    return copy;
  }
  if (PyByteArray_Check(raw) || PyMemoryView_Check(raw)) return from_bytes(Buffer(value).view());
  return py::reinterpret_borrow<py::object>(value);
}

py::object snapshot_params(const py::object& params) {
  return is_mapping(params) ? snapshot_of(py::dict(params), 0) : params;
}

// With `node`, a large payload goes into a loan, which saves the copy in publish().
py::object snapshot_payload(py::handle payload, py::handle node) {
  const Buffer buffer(payload);
  const auto bytes = buffer.view();
  if (node.is_none() || bytes.size() < limits::kSharedPayloadBytes) return from_bytes(bytes);
  py::object loan = node.attr("loan")(bytes.size());
  std::ranges::copy(bytes, static_cast<char*>(py::buffer(loan).request(true).ptr));
  return loan;
}

}  // namespace

void bind_snapshots(py::module_& module) {
  module.def("_snapshot_params", snapshot_params);
  module.def("_snapshot_payload", snapshot_payload);
}

}  // namespace headrace::python
