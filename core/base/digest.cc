#include "core/base/digest.h"

#include <sodium.h>

#include <array>

#include "core/base/check.h"
#include "headrace/endian.h"
#include "headrace/ids.h"

namespace headrace {
namespace {

const unsigned char* data_of(BytesView bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

}  // namespace

struct Digest::State {
  crypto_generichash_state hash;
};

Digest::Digest() : state_(std::make_unique<State>()) {
  static const bool is_ready = sodium_init() >= 0;  // This selects the processor's fastest code.
  HEADRACE_CHECK(is_ready);
  crypto_generichash_init(&state_->hash, nullptr, 0, kBytes);
}

Digest::~Digest() = default;

void Digest::add(BytesView piece) {
  std::array<char, sizeof(std::uint64_t)> size{};
  store_big_endian(size.data(), std::uint64_t{piece.size()});
  for (const BytesView bytes : {BytesView(size.data(), size.size()), piece})
    crypto_generichash_update(&state_->hash, data_of(bytes), bytes.size());
}

Bytes Digest::finish() {
  Bytes hash(kBytes, '\0');
  crypto_generichash_final(&state_->hash, reinterpret_cast<unsigned char*>(hash.data()), kBytes);
  return hash;
}

std::string sha256_hex(BytesView bytes) {
  Bytes hash(crypto_hash_sha256_BYTES, '\0');
  crypto_hash_sha256(reinterpret_cast<unsigned char*>(hash.data()), data_of(bytes), bytes.size());
  return to_hex(hash);
}

}  // namespace headrace
