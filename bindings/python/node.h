// The classes Node, Registration, Consumer and Member.
#pragma once

#include <pybind11/pybind11.h>

#include <memory>

#include "bindings/python/instances.h"
#include "bindings/python/open_node.h"

namespace headrace::python {

namespace py = pybind11;

struct NodeObject {
  std::shared_ptr<OpenNode> node;
  py::object jobs;
  py::object settings;
  py::object schedules;
};

}  // namespace headrace::python

template <>
class pybind11::detail::type_caster<headrace::python::NodeObject>
    : public headrace::python::CheckedCaster<headrace::python::NodeObject> {};

namespace headrace::python {

using NodeClass = py::class_<NodeObject>;

// A str is a path or the text of a credential. No error quotes the value.
std::string to_credential(const py::object& given);

void bind_node(py::module_& module);
void bind_publish(const NodeClass& node);  // publish.cc: its methods publish and try_publish

}  // namespace headrace::python
