// TokenTable: the tokens that the gateway accepts now. One thread loads, and any thread reads.
#pragma once

#include <map>
#include <mutex>
#include <vector>

#include "tools/gateway/background.h"
#include "tools/gateway/token.h"

namespace headrace::gateway {

class TokenTable final {
 public:
  TokenTable(Cluster& cluster, Background& background)
      : cluster_(cluster), background_(background) {}

  // Keeps the unchanged tokens, and retires the others. An error changes nothing.
  Result<void> load(const std::vector<TokenEntry>& entries);
  // Returns the token in the value of an Authorization header, or null.
  TokenPtr find(std::string_view authorization) const;
  std::vector<TokenPtr> all() const;

 private:
  TokenPtr with_hash(const Bytes& hash) const;

  Cluster& cluster_;
  Background& background_;
  mutable std::mutex mutex_;
  // The time of a lookup reveals at most a part of a hash, and nothing about a secret.
  std::map<Bytes, TokenPtr> by_hash_;
};

}  // namespace headrace::gateway
