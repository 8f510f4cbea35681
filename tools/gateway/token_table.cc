#include "tools/gateway/token_table.h"

#include "core/base/reason.h"
#include "core/base/utf8.h"
#include "tools/console/access.h"

namespace headrace::gateway {

Result<void> TokenTable::load(const std::vector<TokenEntry>& entries) {
  std::map<Bytes, TokenPtr> loaded;
  for (const TokenEntry& entry : entries) {
    TokenPtr token = with_hash(entry.hash);
    if (!token || token->entry() != entry) {
      auto opened = Token::open(entry, cluster_, background_);
      if (!opened) return fail("token " + shown(entry.name) + ": ", opened.error());
      token = background_.share(std::move(*opened));
      token->probe();
    }
    loaded[entry.hash] = std::move(token);
  }
  const std::lock_guard lock(mutex_);
  for (const auto& [hash, token] : by_hash_) {
    if (!loaded.contains(hash) || loaded[hash] != token) token->retire();
  }
  by_hash_.swap(loaded);
  return {};
}

TokenPtr TokenTable::find(std::string_view authorization) const {
  const auto secret = console::bearer_token(authorization);
  return secret.empty() ? nullptr : with_hash(hash_of_secret(secret));
}

TokenPtr TokenTable::with_hash(const Bytes& hash) const {
  const std::lock_guard lock(mutex_);
  const auto found = by_hash_.find(hash);
  return found != by_hash_.end() ? found->second : nullptr;
}

std::vector<TokenPtr> TokenTable::all() const {
  const std::lock_guard lock(mutex_);
  std::vector<TokenPtr> tokens;
  for (const auto& [hash, token] : by_hash_) tokens.push_back(token);
  return tokens;
}

}  // namespace headrace::gateway
