// Annotations for the thread sanitizer, because libzmq is not instrumented. No-ops in other builds.
#pragma once

#if defined(__SANITIZE_THREAD__)
#define HEADRACE_THREAD_SANITIZER
#elif defined(__has_feature)
#if __has_feature(thread_sanitizer)
#define HEADRACE_THREAD_SANITIZER
#endif
#endif

#ifdef HEADRACE_THREAD_SANITIZER
#include <sanitizer/tsan_interface.h>
extern "C" void AnnotateIgnoreReadsBegin(const char* file, int line);
extern "C" void AnnotateIgnoreReadsEnd(const char* file, int line);
#endif

namespace headrace::transport {

// What a thread does before give_to_libzmq() happens before what any thread does after
// take_from_libzmq() with the same object.
inline void give_to_libzmq([[maybe_unused]] void* object) {
#ifdef HEADRACE_THREAD_SANITIZER
  __tsan_release(object);
#endif
}
inline void take_from_libzmq([[maybe_unused]] void* object) {
#ifdef HEADRACE_THREAD_SANITIZER
  __tsan_acquire(object);
#endif
}

// Returns call(). The sanitizer sees no access that `call` makes, so `call` must do only one thing,
// and the caller must say why that is no race.
template <typename Call>
auto unchecked(const Call& call) {
#ifdef HEADRACE_THREAD_SANITIZER
  AnnotateIgnoreReadsBegin(__FILE__, __LINE__);
  auto result = call();
  AnnotateIgnoreReadsEnd(__FILE__, __LINE__);
  return result;
#else
  return call();
#endif
}

}  // namespace headrace::transport
