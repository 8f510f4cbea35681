// The file of the gateway's tokens. docs/reference/gateway.md describes the format. Any thread.
#pragma once

#include <filesystem>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/bytes.h"
#include "headrace/error.h"

namespace headrace::gateway {

struct TokenEntry {
  std::string name{};
  Bytes hash{};              // From hash_of_secret().
  std::string credential{};  // An absolute path. Empty in a cluster without credentials.
  Bytes certificate{};       // Changes if the file at `credential` is replaced.
  std::map<std::string, std::string> tags{};

  bool operator==(const TokenEntry&) const = default;
};

// The 32 bytes of the secret's SHA-256 hash.
Bytes hash_of_secret(std::string_view secret);
// Returns the certificate in a credential file, and refuses the role node.
Result<Bytes> read_token_certificate(const std::filesystem::path& credential);
// Also reads each credential. An error names the file and the line.
Result<std::vector<TokenEntry>> read_token_file(const std::filesystem::path& path);

}  // namespace headrace::gateway
