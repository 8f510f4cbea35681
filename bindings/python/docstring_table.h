// The docstrings and signatures of the stubs in headrace/*.pyi. The build generates the table with
// docstring_table.py.
#pragma once

#include <span>

namespace headrace::python {

struct Docstring {
  const char* type;        // The name of a class.
  const char* member;      // The name of a method or property, or "" for the class itself.
  const char* parameters;  // For a method, such as "self, /, timeout=5.0". Otherwise "".
  const char* text;        // For a class with a constructor, this starts with the signature.
};

std::span<const Docstring> docstring_table();

}  // namespace headrace::python
