// A program refers to a symbol that only the library of its headers' version has. So one that is
// linked with another is told so by the linker, and does not crash over a struct that has grown.
#pragma once

extern "C" {
extern const char headrace_0_3_0;
}

namespace headrace {

[[gnu::used]] inline const char* const kLibraryOfThisVersion = &headrace_0_3_0;

}  // namespace headrace
