// The file `store-PORT` in the configuration folder names the data directory of the secure store that
// has last listened on that port. While the store is down, only this file tells what belongs there.
//
// Any thread. The functions block on the disk, and ignore errors.
#pragma once

#include <cstdint>
#include <filesystem>

namespace headrace::runtime {

// Empty if there is no such file, or if that directory has no store any more.
std::filesystem::path last_secure_store(std::uint16_t port);
// An empty `data` deletes the file. Creates no configuration folder.
void set_last_secure_store(std::uint16_t port, const std::filesystem::path& data);

}  // namespace headrace::runtime
