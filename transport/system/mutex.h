// A mutex with annotations for clang's thread-safety analysis, which libstdc++'s mutex lacks. Use
// it in new classes. tools/lint then reports each access to a guarded member without the lock.
//
//   Mutex mutex_;
//   std::deque<Task> tasks_ HEADRACE_GUARDED_BY(mutex_);
//   ...
//   const MutexLock lock(mutex_);
//
// A condition variable waits with lock.native(), and its predicate says HEADRACE_REQUIRES(mutex_).
#pragma once

#include <mutex>
#include <shared_mutex>

#ifdef __clang__
#define HEADRACE_ANALYSIS(x) __attribute__((x))
#else
#define HEADRACE_ANALYSIS(x)
#endif
#define HEADRACE_GUARDED_BY(mutex) HEADRACE_ANALYSIS(guarded_by(mutex))
#define HEADRACE_REQUIRES(mutex) HEADRACE_ANALYSIS(requires_capability(mutex))
#define HEADRACE_ACQUIRES(...) HEADRACE_ANALYSIS(acquire_capability(__VA_ARGS__))
#define HEADRACE_RELEASES(...) HEADRACE_ANALYSIS(release_capability(__VA_ARGS__))
#define HEADRACE_UNCHECKED HEADRACE_ANALYSIS(no_thread_safety_analysis)

namespace headrace::transport {

class HEADRACE_ANALYSIS(capability("mutex")) Mutex final {
 public:
  void lock() HEADRACE_ACQUIRES() { mutex_.lock(); }
  void unlock() HEADRACE_RELEASES() { mutex_.unlock(); }

 private:
  friend class MutexLock;
  std::mutex mutex_;
};

class HEADRACE_ANALYSIS(scoped_lockable) MutexLock final {
 public:
  explicit MutexLock(Mutex& mutex) HEADRACE_ACQUIRES(mutex) : lock_(mutex.mutex_) {}
  ~MutexLock() HEADRACE_RELEASES() {}
  MutexLock(const MutexLock&) = delete;
  MutexLock& operator=(const MutexLock&) = delete;

  void lock() HEADRACE_ACQUIRES() { lock_.lock(); }
  void unlock() HEADRACE_RELEASES() { lock_.unlock(); }
  // For a function that receives the lock as an argument. The analysis must be told its mutex.
  void lock([[maybe_unused]] Mutex& its) HEADRACE_ACQUIRES(its) HEADRACE_UNCHECKED { lock_.lock(); }
  void unlock([[maybe_unused]] Mutex& its) HEADRACE_RELEASES(its) HEADRACE_UNCHECKED {
    lock_.unlock();
  }
  std::unique_lock<std::mutex>& native() { return lock_; }

 private:
  std::unique_lock<std::mutex> lock_;
};

// A reader-writer mutex.
class HEADRACE_ANALYSIS(capability("mutex")) SharedMutex final {
  friend class ReadLock;
  friend class WriteLock;
  std::shared_mutex mutex_;
};

class HEADRACE_ANALYSIS(scoped_lockable) ReadLock final {
 public:
  explicit ReadLock(SharedMutex& mutex) HEADRACE_ANALYSIS(acquire_shared_capability(mutex))
      : lock_(mutex.mutex_) {}
  ~ReadLock() HEADRACE_RELEASES() {}

 private:
  std::shared_lock<std::shared_mutex> lock_;
};

class HEADRACE_ANALYSIS(scoped_lockable) WriteLock final {
 public:
  explicit WriteLock(SharedMutex& mutex) HEADRACE_ACQUIRES(mutex) : lock_(mutex.mutex_) {}
  ~WriteLock() HEADRACE_RELEASES() {}

 private:
  std::lock_guard<std::shared_mutex> lock_;
};

}  // namespace headrace::transport
