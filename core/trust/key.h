// Keys, and the text form of keys and signed data. Pure functions; any thread.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>

#include "headrace/bytes.h"
#include "headrace/ids.h"

namespace headrace::trust {

// A public or secret CURVE key, or the public key or the seed of an authority.
using Key = std::array<unsigned char, 32>;

// The CURVE public key that belongs to `secret`.
Key public_key_of(const Key& secret);

inline BytesView bytes_of(const Key& key) {
  return {reinterpret_cast<const char*>(key.data()), key.size()};
}
// Nothing unless `bytes` has the size of a key.
std::optional<Key> key_from(BytesView bytes);

// The ID of a leaf with this public key, which uses the credential with the key `credential`. No
// member has such an ID, and neither has the leaf of any other credential.
NodeId leaf_id(const std::optional<Key>& credential, BytesView public_key);

// Base64url without padding. The decoder skips white space.
std::string to_base64(BytesView bytes);
std::optional<Bytes> from_base64(std::string_view text);

// The public key of an authority as operators copy it, with a checksum against typing errors.
std::string authority_key_text(const Key& authority);
std::optional<Key> parse_authority_key(std::string_view text);

// The contents of `signed_data` after `tag`, if `authority` has signed the data.
std::optional<Bytes> open_signed(BytesView signed_data, std::string_view tag, const Key& authority);

// Prepares libsodium. Call this function before any direct use of that library.
void start_sodium();

}  // namespace headrace::trust
