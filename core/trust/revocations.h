// Revocations: the keys that the trusted authorities have revoked. The set only grows. Each
// revocation is signed, so anybody may carry a revocation and nobody can undo it.
//
// While the authority is being replaced, either of the two authorities may revoke any key. Their
// revocations are kept apart, because those of the old authority end with the trust in it.
//
// A plain value for one thread. At most limits::kRevocations keys for each authority.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "core/trust/key.h"
#include "headrace/error.h"

namespace headrace::trust {

inline constexpr std::string_view kRevocationTag = "HRR1";
inline constexpr std::size_t kRevocationBytes = 64 + kRevocationTag.size() + sizeof(Key);

// Keys, each with its signed revocation.
using RevokedKeys = std::map<Key, Bytes>;

class Revocations final {
 public:
  struct OfAuthority {
    Key authority{};
    RevokedKeys revoked{};
  };

  explicit Revocations(const Key& authority, const std::optional<Key>& second = {});

  // Returns whether the revocation is new. kForbidden: neither authority has signed it. kFull.
  Result<bool> add(BytesView revocation);

  bool contains(const Key& key) const;
  std::size_t size() const;
  // In the order of the constructor's arguments.
  const std::vector<OfAuthority>& by_authority() const { return by_authority_; }
  RevokedKeys by_key() const;
  // Both are in the order of the authorities, and then in the order of the keys.
  std::vector<Key> keys() const;
  std::vector<Bytes> all() const;
  // Equal for equal sets.
  std::uint64_t digest() const;

 private:
  std::vector<OfAuthority> by_authority_;
};

}  // namespace headrace::trust
