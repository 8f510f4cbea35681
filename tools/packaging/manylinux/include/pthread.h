// Adds pthread_cond_clockwait() of glibc 2.30. Without it, std::condition_variable waits by the wall
// clock on every system, and setting that clock back prolongs the wait.
#ifndef HEADRACE_MANYLINUX_PTHREAD_H
#define HEADRACE_MANYLINUX_PTHREAD_H

#include <dlfcn.h>
#include_next <pthread.h>

#define _GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT 1
#define pthread_cond_clockwait headrace_cond_clockwait

inline int headrace_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                                   clockid_t clock, const timespec* deadline);

// The lookup happens at load time, because dlsym() takes the loader's lock.
inline const auto headrace_system_clockwait = reinterpret_cast<decltype(&headrace_cond_clockwait)>(
    dlsym(RTLD_DEFAULT, "pthread_cond_clockwait"));

inline int headrace_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                                   clockid_t clock, const timespec* deadline) {
  if (headrace_system_clockwait != nullptr) {
    return headrace_system_clockwait(condition, mutex, clock, deadline);
  }
  constexpr long kSecond = 1'000'000'000;
  timespec now, wall;
  clock_gettime(clock, &now);
  clock_gettime(CLOCK_REALTIME, &wall);
  // Two borrowed seconds keep the sum positive, also for a deadline with negative nanoseconds.
  const long nanoseconds = wall.tv_nsec + deadline->tv_nsec - now.tv_nsec + 2 * kSecond;
  wall.tv_sec += deadline->tv_sec - now.tv_sec + nanoseconds / kSecond - 2;
  wall.tv_nsec = nanoseconds % kSecond;
  return pthread_cond_timedwait(condition, mutex, &wall);
}

#endif
