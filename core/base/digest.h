// Hashes of content, which are the same in each process and each release. Any thread.
#pragma once

#include <memory>
#include <string>

#include "headrace/bytes.h"

namespace headrace {

// The BLAKE2b hash of a sequence of pieces. The borders between the pieces count too.
class Digest final {
 public:
  static constexpr std::size_t kBytes = 16;

  Digest();
  Digest(const Digest&) = delete;
  Digest& operator=(const Digest&) = delete;
  ~Digest();

  void add(BytesView piece);
  Bytes finish();  // Call this once.

 private:
  struct State;
  std::unique_ptr<State> state_;
};

std::string sha256_hex(BytesView bytes);

}  // namespace headrace
