#include "core/trust/revocations.h"

#include <sodium.h>

#include <algorithm>
#include <array>
#include <string>

#include "headrace/endian.h"
#include "headrace/limits/security.h"

namespace headrace::trust {

Revocations::Revocations(const Key& authority, const std::optional<Key>& second)
    : by_authority_{OfAuthority{authority}} {
  if (second) by_authority_.push_back({*second});
}

Result<bool> Revocations::add(BytesView revocation) {
  const auto foreign = [] {
    return fail(Code::kForbidden, "the revocation is from another authority");
  };
  if (revocation.size() != kRevocationBytes) return foreign();
  const Key key = *key_from(revocation.substr(kRevocationBytes - sizeof(Key)));
  // Whole sets are exchanged, so most revocations are known and need no signature check.
  for (const auto& [authority, revoked] : by_authority_) {
    const auto known = revoked.find(key);
    if (known != revoked.end() && known->second == revocation) return false;
  }
  for (auto& [authority, revoked] : by_authority_) {
    if (!open_signed(revocation, kRevocationTag, authority)) continue;
    if (revoked.size() < limits::kRevocations || revoked.contains(key))
      return revoked.emplace(key, revocation).second;
    return fail(Code::kFull, std::to_string(limits::kRevocations) +
                                 " credentials have been revoked, which is the limit; replace the "
                                 "authority with `headrace authority replace`");
  }
  return foreign();
}

bool Revocations::contains(const Key& key) const {
  return std::ranges::any_of(by_authority_,
                             [&](const OfAuthority& one) { return one.revoked.contains(key); });
}

std::size_t Revocations::size() const {
  std::size_t count = 0;
  for (const auto& one : by_authority_) count += one.revoked.size();
  return count;
}

RevokedKeys Revocations::by_key() const {
  RevokedKeys both;
  for (const auto& one : by_authority_) both.insert(one.revoked.begin(), one.revoked.end());
  return both;
}

std::vector<Key> Revocations::keys() const {
  std::vector<Key> keys;
  for (const auto& one : by_authority_) {
    for (const auto& [key, revocation] : one.revoked) keys.push_back(key);
  }
  return keys;
}

std::vector<Bytes> Revocations::all() const {
  std::vector<Bytes> all;
  for (const auto& one : by_authority_) {
    for (const auto& [key, revocation] : one.revoked) all.push_back(revocation);
  }
  return all;
}

std::uint64_t Revocations::digest() const {
  // Two nodes may list the same authorities in different orders.
  std::map<Key, Bytes> sorted;
  for (const auto& [authority, revoked] : by_authority_) {
    for (const auto& [key, revocation] : revoked) sorted[authority] += bytes_of(key);
  }
  Bytes keys;
  for (const auto& [authority, of_authority] : sorted) keys += of_authority;
  start_sodium();
  std::array<char, crypto_generichash_BYTES> hash{};
  crypto_generichash(reinterpret_cast<unsigned char*>(hash.data()), hash.size(),
                     reinterpret_cast<const unsigned char*>(keys.data()), keys.size(), nullptr, 0);
  return load_big_endian<std::uint64_t>(hash.data());
}

}  // namespace headrace::trust
