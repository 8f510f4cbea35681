#include "core/base/name_index.h"

#include <sodium.h>

#include <array>
#include <bit>

#include "core/base/check.h"

namespace headrace {

std::size_t NameHash::operator()(std::string_view name) const {
  static const auto key = [] {
    HEADRACE_CHECK(sodium_init() >= 0);
    std::array<unsigned char, crypto_shorthash_KEYBYTES> made{};
    crypto_shorthash_keygen(made.data());
    return made;
  }();
  std::array<unsigned char, crypto_shorthash_BYTES> hash{};
  crypto_shorthash(hash.data(), reinterpret_cast<const unsigned char*>(name.data()), name.size(),
                   key.data());
  return std::bit_cast<std::uint64_t>(hash);
}

}  // namespace headrace
