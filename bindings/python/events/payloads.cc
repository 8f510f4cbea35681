#include "bindings/python/events/payloads.h"

#include <array>
#include <memory>
#include <utility>

#include "bindings/python/docstrings.h"
#include "bindings/python/errors.h"

namespace headrace::python {
namespace {

struct PayloadMemory {
  PayloadView view;
  std::optional<Loan> loan;  // Set while the program may write.
};

// The object behind both types.
struct MemoryObject {
  PyObject ob_base;
  PayloadMemory* memory;
};

PyTypeObject* received_memory_type = nullptr;
PyTypeObject* loan_type = nullptr;

PayloadMemory& memory_of(PyObject* self) { return *reinterpret_cast<MemoryObject*>(self)->memory; }

void free_memory(PyObject* self) {
  delete reinterpret_cast<MemoryObject*>(self)->memory;
  PyTypeObject* type = Py_TYPE(self);
  type->tp_free(self);
  Py_DECREF(type);
}

Py_ssize_t memory_length(PyObject* self) {
  return static_cast<Py_ssize_t>(memory_of(self).view.bytes().size());
}

int export_memory(PyObject* self, Py_buffer* buffer, int flags) {
  const auto& memory = memory_of(self);
  return PyBuffer_FillInfo(buffer, self, const_cast<char*>(memory.view.bytes().data()),
                           memory_length(self), memory.loan ? 0 : 1, flags);
}

PyObject* loan_view(PyObject* self, void*) { return PyMemoryView_FromObject(self); }

PyObject* loan_repr(PyObject* self) {
  return PyUnicode_FromFormat("<headrace.Loan of %zd bytes%s>", memory_length(self),
                              memory_of(self).loan ? "" : ", published");
}

PyTypeObject* make_memory_type(const char* name, PyType_Slot* slots) {
  PyType_Spec spec{
      name, sizeof(MemoryObject), 0,
      Py_TPFLAGS_DEFAULT | Py_TPFLAGS_DISALLOW_INSTANTIATION | Py_TPFLAGS_IMMUTABLETYPE, slots};
  PyObject* const type = PyType_FromSpec(&spec);
  if (type == nullptr) throw py::error_already_set();
  return reinterpret_cast<PyTypeObject*>(type);
}

py::object make_memory(PyTypeObject* type, PayloadMemory memory) {
  auto object = py::reinterpret_steal<py::object>(type->tp_alloc(type, 0));
  if (!object) throw py::error_already_set();
  reinterpret_cast<MemoryObject*>(object.ptr())->memory = new PayloadMemory(std::move(memory));
  return object;
}

}  // namespace

void bind_payloads(py::module_& module) {
  static std::array<PyGetSetDef, 2> getters{{{"view", loan_view, nullptr, nullptr, nullptr}, {}}};
  std::array<PyType_Slot, 3> received{{
      {Py_tp_dealloc, reinterpret_cast<void*>(free_memory)},
      {Py_bf_getbuffer, reinterpret_cast<void*>(export_memory)},
      {},
  }};
  std::array<PyType_Slot, 7> loaned{{
      received[0],
      received[1],
      {Py_sq_length, reinterpret_cast<void*>(memory_length)},
      {Py_tp_getset, getters.data()},
      {Py_tp_repr, reinterpret_cast<void*>(loan_repr)},
      {Py_tp_doc, const_cast<char*>(class_docstring("Loan"))},
      {},
  }};
  received_memory_type = make_memory_type("headrace._headrace._Payload", received.data());
  loan_type = make_memory_type("headrace._headrace.Loan", loaned.data());
  module.attr("Loan") = py::handle(reinterpret_cast<PyObject*>(loan_type));
}

py::object to_memoryview(PayloadView view) {
  return py::memoryview(make_memory(received_memory_type, {std::move(view), {}}));
}

py::object to_loan(Loan loan) {
  auto view = loan.view();
  return make_memory(loan_type, {std::move(view), std::move(loan)});
}

std::optional<Loan> take_loan(PyObject* object) {
  if (object == nullptr || !Py_IS_TYPE(object, loan_type)) return {};
  auto& loan = memory_of(object).loan;
  if (!loan) {
    raise_invalid(
        "payload: this loan has already been published, and subscribers may still read it; call "
        "loan() again for each event");
  }
  return std::exchange(loan, std::nullopt);
}

}  // namespace headrace::python
