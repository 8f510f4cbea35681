// Keeps the shutdown of the interpreter from unwinding C++ frames.
//
// Up to Python 3.13, a thread that asks for the GIL during shutdown is ended by pthread_exit, which
// unwinds its stack. If that stack has frames of this module, destructors drop Python references
// without the GIL, and the program aborts. So each function that may run Python code or take the
// GIL has a wrapper here, which parks such a thread until the process ends.
//
// The linker redirects all calls of this module to the wrappers, also those in pybind11's headers
// (ld --wrap). CMakeLists.txt reads the names from this file, so a new wrapper needs only one line.
#include <Python.h>
#include <cxxabi.h>

#include "bindings/python/interpreter.h"

// NOLINTBEGIN(bugprone-macro-parentheses)
#define SHIELD(RESULT, NAME, PARAMETERS, ARGUMENTS) \
  extern "C" RESULT __real_##NAME PARAMETERS;       \
  extern "C" RESULT __wrap_##NAME PARAMETERS {      \
    try {                                           \
      return __real_##NAME ARGUMENTS;               \
    } catch (abi::__forced_unwind&) {               \
      headrace::python::park();                     \
    }                                               \
  }

SHIELD(void, PyEval_RestoreThread, (PyThreadState * state), (state))
SHIELD(void, PyEval_AcquireThread, (PyThreadState * state), (state))
SHIELD(PyGILState_STATE, PyGILState_Ensure, (), ())
SHIELD(void, PyGILState_Release, (PyGILState_STATE state), (state))
SHIELD(void, PyThreadState_Clear, (PyThreadState * state), (state))

SHIELD(void, _Py_Dealloc, (PyObject * object), (object))
SHIELD(PyObject*, PyObject_Call, (PyObject * function, PyObject* arguments, PyObject* named),
       (function, arguments, named))
SHIELD(PyObject*, PyObject_CallObject, (PyObject * function, PyObject* arguments),
       (function, arguments))
#if PY_VERSION_HEX >= 0x030B0000
SHIELD(PyObject*, PyObject_Vectorcall,
       (PyObject * function, PyObject* const* arguments, std::size_t count, PyObject* names),
       (function, arguments, count, names))
#else
// See vectorcall.h. The parentheses avoid its macro.
PyObject* shielded_vectorcall(PyObject* function, PyObject* const* arguments, std::size_t count,
                              PyObject* names) {
  try {
    return (PyObject_Vectorcall)(function, arguments, count, names);
  } catch (abi::__forced_unwind&) {
    headrace::python::park();
  }
}
#endif
SHIELD(PyObject*, PyImport_ImportModule, (const char* name), (name))

SHIELD(PyObject*, PyObject_GetAttr, (PyObject * object, PyObject* name), (object, name))
SHIELD(PyObject*, PyObject_GetAttrString, (PyObject * object, const char* name), (object, name))
SHIELD(int, PyObject_SetAttr, (PyObject * object, PyObject* name, PyObject* value),
       (object, name, value))
SHIELD(int, PyObject_SetAttrString, (PyObject * object, const char* name, PyObject* value),
       (object, name, value))
SHIELD(int, PyObject_HasAttrString, (PyObject * object, const char* name), (object, name))
SHIELD(PyObject*, PyObject_GetItem, (PyObject * object, PyObject* key), (object, key))
SHIELD(int, PyObject_SetItem, (PyObject * object, PyObject* key, PyObject* value),
       (object, key, value))
SHIELD(PyObject*, PyObject_GetIter, (PyObject * object), (object))
SHIELD(PyObject*, PyIter_Next, (PyObject * iterator), (iterator))
SHIELD(PyObject*, PySequence_List, (PyObject * object), (object))
SHIELD(PyObject*, PySequence_Tuple, (PyObject * object), (object))

SHIELD(PyObject*, PyObject_Str, (PyObject * object), (object))
SHIELD(PyObject*, PyObject_Repr, (PyObject * object), (object))
SHIELD(int, PyObject_IsTrue, (PyObject * object), (object))
SHIELD(int, PyObject_IsInstance, (PyObject * object, PyObject* type), (object, type))
SHIELD(Py_hash_t, PyObject_Hash, (PyObject * object), (object))
SHIELD(int, PyObject_RichCompareBool, (PyObject * left, PyObject* right, int how),
       (left, right, how))
SHIELD(PyObject*, PyNumber_Add, (PyObject * left, PyObject* right), (left, right))
SHIELD(PyObject*, PyNumber_Subtract, (PyObject * left, PyObject* right), (left, right))
SHIELD(PyObject*, PyNumber_Index, (PyObject * object), (object))
SHIELD(PyObject*, PyNumber_Long, (PyObject * object), (object))
SHIELD(int, PyObject_GetBuffer, (PyObject * object, Py_buffer* view, int flags),
       (object, view, flags))
SHIELD(void, PyBuffer_Release, (Py_buffer * view), (view))
SHIELD(PyObject*, PyMemoryView_FromObject, (PyObject * object), (object))

SHIELD(PyObject*, PyOS_FSPath, (PyObject * path), (path))
SHIELD(int, PyUnicode_FSConverter, (PyObject * path, void* bytes), (path, bytes))

// These release or create objects, which may run the garbage collector.
SHIELD(int, PyErr_CheckSignals, (), ())
SHIELD(void, PyErr_Clear, (), ())
SHIELD(void, PyErr_NormalizeException, (PyObject * *type, PyObject** value, PyObject** trace),
       (type, value, trace))
SHIELD(void, PyErr_Restore, (PyObject * type, PyObject* value, PyObject* trace),
       (type, value, trace))
SHIELD(void, PyErr_SetObject, (PyObject * type, PyObject* value), (type, value))
SHIELD(void, PyErr_SetString, (PyObject * type, const char* text), (type, text))
SHIELD(void, PyErr_WriteUnraisable, (PyObject * object), (object))
SHIELD(int, PyErr_WarnEx, (PyObject * category, const char* text, Py_ssize_t level),
       (category, text, level))
SHIELD(PyObject*, PyCMethod_New,
       (PyMethodDef * method, PyObject* self, PyObject* module, PyTypeObject* type),
       (method, self, module, type))
SHIELD(PyObject*, PyInstanceMethod_New, (PyObject * function), (function))
SHIELD(PyObject*, PyWeakref_NewRef, (PyObject * object, PyObject* callback), (object, callback))
SHIELD(PyObject*, PyDict_New, (), ())
SHIELD(PyObject*, PyList_New, (Py_ssize_t size), (size))
SHIELD(PyObject*, PyTuple_New, (Py_ssize_t size), (size))
// NOLINTEND(bugprone-macro-parentheses)
