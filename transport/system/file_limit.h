// A node needs descriptors: about three for each lane to each peer. The usual soft limit of 1,024
// ends at some 150 peers.
#pragma once

#include <cstddef>

#include "headrace/error.h"

namespace headrace::transport {

// The soft limit of open files, as it is now.
std::size_t file_limit();
// Raises the soft limit of open files to the hard one, and returns the limit that then holds. Never
// fails: what can't be raised stays. For a program's main: the limit is the process's, and that of
// all it starts, some of which go wrong with a high one.
std::size_t raise_file_limit();
// In a process that was just made to run another program: puts back what was raised. One system call.
void restore_file_limit();

// Whether `count` more can be opened now, and what to do if not: libzmq ends the process when it
// finds none while it starts its threads, so ask before. kFull.
Result<void> check_descriptors(std::size_t count);

// Tells when descriptors run out. Cheap enough to be asked before each dial: they are counted only
// where the numbers that the kernel gives come near the limit. One thread.
class SpareDescriptors final {
 public:
  bool fewer_than(std::size_t reserve);

 private:
  std::size_t highest_ = 0;  // number that was seen
};

}  // namespace headrace::transport
