// Adds close_range() of glibc 2.34, for calls without flags. It is safe after vfork().
#ifndef HEADRACE_MANYLINUX_UNISTD_H
#define HEADRACE_MANYLINUX_UNISTD_H

#include_next <unistd.h>
// These headers may include this file again, so they come second.
#include <dirent.h>
#include <fcntl.h>
#include <sys/syscall.h>

#define close_range headrace_close_range

// For kernels before 5.9, which lack the system call.
inline int headrace_close_listed(unsigned first, unsigned last) {
  close(static_cast<int>(first));  // The process may have no free descriptor for the folder.
  const int folder = open("/proc/self/fd", O_RDONLY | O_DIRECTORY);
  if (folder < 0) return -1;
  alignas(dirent64) char entries[4096];
  for (long size; (size = syscall(SYS_getdents64, folder, entries, sizeof entries)) > 0;) {
    for (long offset = 0; offset < size;) {
      const auto* entry = reinterpret_cast<const dirent64*>(entries + offset);
      offset += entry->d_reclen;
      if (entry->d_name[0] == '.') continue;
      unsigned fd = 0;
      for (const char* digit = entry->d_name; *digit != '\0'; ++digit) fd = fd * 10 + *digit - '0';
      if (fd >= first && fd <= last && static_cast<int>(fd) != folder) close(static_cast<int>(fd));
    }
  }
  return close(folder);
}

inline int headrace_close_range(unsigned first, unsigned last, int flags) {
  if (syscall(__NR_close_range, first, last, flags) == 0) return 0;
  return first <= last && flags == 0 ? headrace_close_listed(first, last) : -1;
}

#endif
