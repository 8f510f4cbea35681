// Interprets the statuses of LevelDB. A status has no errno, so some causes show only in its text.
#pragma once

#include <leveldb/status.h>

#include <cerrno>
#include <cstring>

#include "core/base/reason.h"

namespace headrace {

inline Reason reason_of(const leveldb::Status& status) {
  if (status.IsCorruption()) return Reason::kDamaged;
  if (!status.IsIOError()) return Reason::kNone;
  const auto is = [&](int cause) { return status.ToString().ends_with(std::strerror(cause)); };
  return is(EMFILE) || is(ENFILE) ? Reason::kNoDescriptors : Reason::kIoFailed;
}

// A missing file also gives the status NotFound, but with the file's name.
inline bool is_missing_key(const leveldb::Status& status) {
  return status.IsNotFound() && status.ToString() == leveldb::Status::NotFound({}).ToString();
}

}  // namespace headrace
