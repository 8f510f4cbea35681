#include "core/trust/revocations.h"

#include <sodium.h>

#include <array>
#include <string>

#include "headrace/endian.h"
#include "headrace/limits/security.h"

namespace headrace::trust {

Result<bool> Revocations::add(BytesView revocation) {
  const auto key = revocation.size() == kRevocationBytes
                       ? key_from(revocation.substr(kRevocationBytes - sizeof(Key)))
                       : std::nullopt;
  // Whole sets are exchanged, so most revocations are known and need no signature check.
  const auto known = key ? by_key_.find(*key) : by_key_.end();
  if (known != by_key_.end() && known->second == revocation) return false;
  if (!key || !open_signed(revocation, kRevocationTag, authority_))
    return fail(Code::kForbidden, "the revocation is from another authority");
  if (known != by_key_.end()) return false;
  if (size() >= limits::kRevocations) {
    return fail(Code::kFull, std::to_string(limits::kRevocations) +
                                 " credentials have been revoked, which is the limit; create a new "
                                 "authority and new credentials");
  }
  by_key_.emplace(*key, revocation);
  return true;
}

std::vector<Key> Revocations::keys() const {
  std::vector<Key> keys;
  keys.reserve(size());
  for (const auto& [key, revocation] : by_key_) keys.push_back(key);
  return keys;
}

std::vector<Bytes> Revocations::all() const {
  std::vector<Bytes> all;
  all.reserve(size());
  for (const auto& [key, revocation] : by_key_) all.push_back(revocation);
  return all;
}

std::uint64_t Revocations::digest() const {
  start_sodium();
  Bytes keys;
  for (const auto& [key, revocation] : by_key_) keys += bytes_of(key);
  std::array<char, crypto_generichash_BYTES> hash{};
  crypto_generichash(reinterpret_cast<unsigned char*>(hash.data()), hash.size(),
                     reinterpret_cast<const unsigned char*>(keys.data()), keys.size(), nullptr, 0);
  return load_big_endian<std::uint64_t>(hash.data());
}

}  // namespace headrace::trust
