// The files in which `headrace pair` saves the cluster's endpoints. Each file names its credential,
// so the endpoints never apply to a later credential. Any thread. The functions block on the disk.
#pragma once

#include <filesystem>
#include <span>
#include <string>

#include "core/trust/key.h"
#include "transport/endpoint.h"

namespace headrace::runtime {

// The endpoints that programs use by default. Both paths are empty if the user has no home.
std::filesystem::path saved_endpoints_path();
// The endpoints of the last pairing, which only messages and `pair --make-default` use.
std::filesystem::path paired_endpoints_path();

// Replaces the file, or deletes the file if `nodes` is empty. `key` is the credential's public key.
Result<void> save_endpoints(const std::filesystem::path& path, const trust::Key& key,
                            std::span<const transport::Endpoint> nodes);

// Returns a comma-separated list, which is empty if the file belongs to another credential.
// kInvalid: the file is unreadable or damaged.
Result<std::string> load_endpoints(const std::filesystem::path& path, const trust::Key& key);

}  // namespace headrace::runtime
