// Exempts single accesses from the thread sanitizer's checks. Other builds are not affected.
#pragma once

#if defined(__SANITIZE_THREAD__)
#define HEADRACE_THREAD_SANITIZER
#elif defined(__has_feature)
#if __has_feature(thread_sanitizer)
#define HEADRACE_THREAD_SANITIZER
#endif
#endif

#ifdef HEADRACE_THREAD_SANITIZER
extern "C" void AnnotateIgnoreReadsBegin(const char* file, int line);
extern "C" void AnnotateIgnoreReadsEnd(const char* file, int line);
#endif

namespace headrace::transport {

// Returns read(). The sanitizer sees no access that `read` makes, so `read` must do only one thing,
// and the caller must say why that is no race.
template <typename Read>
auto unchecked_read(const Read& read) {
#ifdef HEADRACE_THREAD_SANITIZER
  AnnotateIgnoreReadsBegin(__FILE__, __LINE__);
  auto result = read();
  AnnotateIgnoreReadsEnd(__FILE__, __LINE__);
  return result;
#else
  return read();
#endif
}

}  // namespace headrace::transport
