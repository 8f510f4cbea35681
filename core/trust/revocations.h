// Revocations: the keys that one authority has revoked. The set only grows. Each revocation is
// signed, so anybody may carry a revocation and nobody can undo it.
//
// A plain value for one thread. At most limits::kRevocations keys.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "core/trust/key.h"
#include "headrace/error.h"

namespace headrace::trust {

inline constexpr std::string_view kRevocationTag = "HRR1";
inline constexpr std::size_t kRevocationBytes = 64 + kRevocationTag.size() + sizeof(Key);

class Revocations final {
 public:
  explicit Revocations(const Key& authority) : authority_(authority) {}

  // Returns whether the revocation is new. kForbidden: the authority has not signed it. kFull.
  Result<bool> add(BytesView revocation);

  bool contains(const Key& key) const { return by_key_.contains(key); }
  std::size_t size() const { return by_key_.size(); }
  // Both are in the order of the keys.
  std::vector<Key> keys() const;
  std::vector<Bytes> all() const;
  // Equal for equal sets.
  std::uint64_t digest() const;

 private:
  Key authority_;
  std::map<Key, Bytes> by_key_;
};

}  // namespace headrace::trust
