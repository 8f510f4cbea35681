// The file `revoked`, which keeps revocations through restarts. Several processes and several
// authorities may share one file. Any thread. The functions block on the disk.
#pragma once

#include <filesystem>

#include "core/trust/credential.h"
#include "headrace/error.h"

namespace headrace::runtime {

// The revocations of the credential itself, of the file in config_folder(), and of the file in the
// data directory `data`, which may be empty. A missing file is no error, but an unreadable one is.
Result<trust::Revocations> load_revocations(const trust::Credential& credential,
                                            const std::filesystem::path& data);

// Adds what the files lack, and syncs them. Writes to `data`, or to config_folder() if `data` is
// empty. With `data`, also tries config_folder() if that exists, for this user's other programs.
Result<void> save_revocations(const trust::Revocations& revocations,
                              const std::filesystem::path& data);

}  // namespace headrace::runtime
