#pragma once

#include <sodium.h>

#include <string>

#include "headrace/ids.h"

namespace headrace::runtime {

inline std::string sha256_hex(BytesView bytes) {
  Bytes hash(crypto_hash_sha256_BYTES, '\0');
  crypto_hash_sha256(reinterpret_cast<unsigned char*>(hash.data()),
                     reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size());
  return to_hex(hash);
}

}  // namespace headrace::runtime
