#include "tools/cli/security/pairing_code.h"

#include <sodium.h>

#include "nodes/trust/private_file.h"

namespace headrace::cli {
namespace {

constexpr std::string_view kCodeAlphabet = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
constexpr std::size_t kCodeDigits = 16;
constexpr std::size_t kCodeGroup = 4;

}  // namespace

PairingCode PairingCode::random() {
  trust::start_sodium();
  std::string digits(kCodeDigits, '0');
  for (char& digit : digits) digit = kCodeAlphabet[randombytes_uniform(kCodeAlphabet.size())];
  return PairingCode(std::move(digits));
}

Result<PairingCode> PairingCode::parse(std::string_view text) {
  std::string digits;
  // ascii_of() drops the typographic dashes of chat programs.
  for (char c : runtime::ascii_of(text)) {
    if (c == '-' || c == ' ' || c == '\n') continue;
    if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
    if (c == 'O') c = '0';
    if (c == 'I' || c == 'L') c = '1';
    digits += c;
  }
  if (digits.find_first_not_of(kCodeAlphabet) != std::string::npos)
    return fail(Code::kInvalid, "invalid CODE: a code has only digits and letters other than U");
  if (digits.size() != kCodeDigits) {
    return fail(Code::kInvalid, "invalid CODE: it has " + std::to_string(digits.size()) +
                                    " letters and digits instead of " +
                                    std::to_string(kCodeDigits));
  }
  return PairingCode(std::move(digits));
}

std::string PairingCode::text() const {
  std::string groups;
  for (std::size_t at = 0; at < digits_.size(); at += kCodeGroup)
    groups += (at == 0 ? "" : "-") + digits_.substr(at, kCodeGroup);
  return groups;
}

PairingCode::KeyPair PairingCode::derive(unsigned id) const {
  trust::start_sodium();
  trust::Key master{};
  crypto_generichash(master.data(), master.size(),
                     reinterpret_cast<const unsigned char*>(digits_.data()), digits_.size(),
                     nullptr, 0);
  trust::Key seed{};
  crypto_kdf_derive_from_key(seed.data(), seed.size(), id, "hrpair01", master.data());
  KeyPair keys;
  crypto_box_seed_keypair(keys.public_key.data(), keys.secret_key.data(), seed.data());
  return keys;
}

}  // namespace headrace::cli
