// A link-time version check. Your program refers to a symbol that exists only in the library
// version that matches these headers. Linking with another version therefore fails, instead of
// crashing later because a struct has changed size.
#pragma once

extern "C" {
extern const char headrace_0_7_0;
}

namespace headrace {

inline constexpr const char* kLibraryVersion = "0.7.0";

[[gnu::used]] inline const char* const kLibraryOfThisVersion = &headrace_0_7_0;

}  // namespace headrace
