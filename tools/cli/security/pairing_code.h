// PairingCode: the one-time secret of `headrace pair`. It has 80 random bits, written as 16 digits
// of Crockford's base 32. Both sides derive their CURVE keys from it. A plain value.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "core/trust/key.h"
#include "headrace/error.h"

namespace headrace::cli {

class PairingCode final {
 public:
  struct KeyPair {
    trust::Key public_key{};
    trust::Key secret_key{};
  };

  static PairingCode random();
  // Ignores letter case, dashes and spaces, and reads O as 0, and I and L as 1. kInvalid. The error
  // does not quote the text.
  static Result<PairingCode> parse(std::string_view text);

  // For example, K7QM-2XHD-9RTB-4WPA.
  std::string text() const;

  KeyPair listener_keys() const { return derive(1); }
  KeyPair newcomer_keys() const { return derive(2); }

 private:
  explicit PairingCode(std::string digits) : digits_(std::move(digits)) {}
  KeyPair derive(unsigned id) const;

  std::string digits_;
};

}  // namespace headrace::cli
