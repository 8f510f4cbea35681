#include "core/trust/key.h"

#include <sodium.h>

#include <algorithm>

#include "core/base/check.h"

namespace headrace::trust {
namespace {

constexpr int kBase64 = sodium_base64_VARIANT_URLSAFE_NO_PADDING;
constexpr std::string_view kAuthorityKeyPrefix = "hrt1_";

Bytes with_checksum(const Key& key) {
  constexpr std::size_t kChecksumBytes = 4;
  start_sodium();
  Key hash{};
  crypto_generichash(hash.data(), hash.size(), key.data(), key.size(), nullptr, 0);
  return Bytes(bytes_of(key)).append(bytes_of(hash).substr(0, kChecksumBytes));
}

}  // namespace

void start_sodium() { HEADRACE_CHECK(sodium_init() >= 0); }

Key public_key_of(const Key& secret) {
  start_sodium();
  Key key{};
  HEADRACE_CHECK(crypto_scalarmult_base(key.data(), secret.data()) == 0);
  return key;
}

std::optional<Key> key_from(BytesView bytes) {
  Key key{};
  if (bytes.size() != key.size()) return std::nullopt;
  std::copy(bytes.begin(), bytes.end(), key.begin());
  return key;
}

NodeId leaf_id(const std::optional<Key>& credential, BytesView public_key) {
  constexpr std::size_t kIdBytes = 16;
  start_sodium();
  const Bytes input = Bytes("HRL1").append(bytes_of(credential.value_or(Key{}))).append(public_key);
  Key hash{};
  crypto_generichash(hash.data(), hash.size(), reinterpret_cast<const unsigned char*>(input.data()),
                     input.size(), nullptr, 0);
  return NodeId::from_raw(bytes_of(hash).substr(0, kIdBytes));
}

std::string to_base64(BytesView bytes) {
  std::string text(sodium_base64_encoded_len(bytes.size(), kBase64), '\0');
  sodium_bin2base64(text.data(), text.size(), reinterpret_cast<const unsigned char*>(bytes.data()),
                    bytes.size(), kBase64);
  text.pop_back();  // The terminating zero.
  return text;
}

std::optional<Bytes> from_base64(std::string_view text) {
  // libsodium would skip a zero byte, and would decode bytes beyond ASCII.
  const auto is_foreign = [](char c) { return c == '\0' || static_cast<unsigned char>(c) > 0x7f; };
  if (std::ranges::any_of(text, is_foreign)) return std::nullopt;
  Bytes bytes(text.size(), '\0');
  std::size_t size = 0;
  if (!text.empty() &&
      sodium_base642bin(reinterpret_cast<unsigned char*>(bytes.data()), bytes.size(), text.data(),
                        text.size(), " \t\r\n", &size, nullptr, kBase64) != 0) {
    return std::nullopt;
  }
  bytes.resize(size);
  return bytes;
}

std::string authority_key_text(const Key& authority) {
  return std::string(kAuthorityKeyPrefix) + to_base64(with_checksum(authority));
}

std::optional<Key> parse_authority_key(std::string_view text) {
  if (!text.starts_with(kAuthorityKeyPrefix)) return std::nullopt;
  const auto bytes = from_base64(text.substr(kAuthorityKeyPrefix.size())).value_or("");
  const auto key = key_from(BytesView(bytes).substr(0, sizeof(Key)));
  return key && with_checksum(*key) == bytes ? key : std::nullopt;
}

std::optional<Bytes> open_signed(BytesView signed_data, std::string_view tag,
                                 const Key& authority) {
  if (signed_data.size() < crypto_sign_BYTES + tag.size()) return std::nullopt;
  const auto contents = signed_data.substr(crypto_sign_BYTES);
  if (!contents.starts_with(tag)) return std::nullopt;
  start_sodium();
  if (crypto_sign_open(nullptr, nullptr, reinterpret_cast<const unsigned char*>(signed_data.data()),
                       signed_data.size(), authority.data()) != 0) {
    return std::nullopt;
  }
  return Bytes(contents.substr(tag.size()));
}

}  // namespace headrace::trust
