#include "tools/cli/security/authority_text.h"

#include <sodium.h>

#include <algorithm>
#include <array>
#include <utility>

#include "core/trust/authority.h"

namespace headrace::cli {
namespace {

constexpr std::string_view kProtectedPrefix = "hra2_";
constexpr std::string_view kReplacesLabel = "replaces:";
constexpr std::size_t kEncryptedSeedBytes =
    crypto_pwhash_argon2id_SALTBYTES + crypto_secretbox_MACBYTES + sizeof(trust::Key);
// Each encryption has a new salt and so a new key, which is why the nonce can be constant.
constexpr std::array<unsigned char, crypto_secretbox_NONCEBYTES> kSeedNonce{};

// The costs are part of the format, so they are not libsodium's constants, which may change.
Result<trust::Key> key_of_passphrase(std::string_view passphrase, const unsigned char* salt) {
  constexpr std::size_t kPasses = 3, kMemoryBytes = std::size_t{256} << 20;
  trust::Key key{};
  if (crypto_pwhash(key.data(), key.size(), passphrase.data(), passphrase.size(), salt, kPasses,
                    kMemoryBytes, crypto_pwhash_ALG_ARGON2ID13) == 0) {
    return key;
  }
  return fail(Code::kFull, "cannot use the passphrase, which needs 256 MiB of free memory");
}

std::optional<IssuedCertificate> parse_issued_line(std::string_view text,
                                                   const AuthorityFile& authority) {
  const auto space = std::min(text.find(' '), text.size());
  const auto time = parse_rfc3339(text.substr(0, space));
  const auto bytes = trust::from_base64(text.substr(space));
  if (!time || !bytes) return std::nullopt;
  std::optional signer = authority.public_key;
  auto certificate = trust::open_certificate(*bytes, *signer);
  if (!certificate) signer = authority.previous();
  if (!certificate && signer) certificate = trust::open_certificate(*bytes, *signer);
  if (!certificate) return std::nullopt;
  return IssuedCertificate{std::move(*certificate), *time, *signer, issued_line(*time, *bytes)};
}

}  // namespace

std::optional<trust::Key> AuthorityFile::previous() const {
  return trust::key_from(
      trust::open_signed(replaces, trust::kPreviousAuthorityTag, public_key).value_or(""));
}

Result<AuthorityFile> make_authority_file(const trust::Key& seed, std::string_view passphrase,
                                          const std::optional<trust::Key>& previous) {
  const trust::Authority authority(seed);
  AuthorityFile file{
      authority.public_key(), seed, {}, previous ? authority.replace(*previous) : ""};
  if (passphrase.empty()) return file;
  std::array<unsigned char, kEncryptedSeedBytes> bytes{};
  randombytes_buf(bytes.data(), crypto_pwhash_argon2id_SALTBYTES);
  const auto key = key_of_passphrase(passphrase, bytes.data());
  if (!key) return fail(key.error());
  crypto_secretbox_easy(&bytes[crypto_pwhash_argon2id_SALTBYTES], seed.data(), seed.size(),
                        kSeedNonce.data(), key->data());
  file.seed.reset();
  file.encrypted_seed.assign(bytes.begin(), bytes.end());
  return file;
}

Result<trust::Key> decrypt_seed(const AuthorityFile& file, std::string_view passphrase) {
  trust::start_sodium();
  const auto* salt = reinterpret_cast<const unsigned char*>(file.encrypted_seed.data());
  const auto key = key_of_passphrase(passphrase, salt);
  if (!key) return fail(key.error());
  trust::Key seed{};
  const bool opens =
      crypto_secretbox_open_easy(seed.data(), salt + crypto_pwhash_argon2id_SALTBYTES,
                                 crypto_secretbox_MACBYTES + seed.size(), kSeedNonce.data(),
                                 key->data()) == 0;
  if (opens && trust::Authority(seed).public_key() == file.public_key) return seed;
  return fail(Code::kForbidden, "the passphrase is wrong, or the authority's file is damaged");
}

std::string authority_text(const AuthorityFile& file) {
  Bytes both = file.seed ? Bytes(trust::bytes_of(*file.seed)) : file.encrypted_seed;
  both += trust::bytes_of(file.public_key);
  auto text = std::string(file.seed ? trust::kAuthorityPrefix : kProtectedPrefix) +
              trust::to_base64(both) + '\n';
  if (file.replaces.empty()) return text;
  return text.append(kReplacesLabel) + ' ' + trust::to_base64(file.replaces) + '\n';
}

std::optional<AuthorityFile> parse_authority(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \n"), text.size()));
  const bool is_protected = text.starts_with(kProtectedPrefix);
  if (!is_protected && !text.starts_with(trust::kAuthorityPrefix)) return std::nullopt;
  text.remove_prefix(is_protected ? kProtectedPrefix.size() : trust::kAuthorityPrefix.size());
  const auto label = text.find(kReplacesLabel);
  const auto both = trust::from_base64(text.substr(0, label)).value_or("");
  const auto secret_bytes = is_protected ? kEncryptedSeedBytes : sizeof(trust::Key);
  if (both.size() != secret_bytes + sizeof(trust::Key)) return std::nullopt;

  AuthorityFile file{*trust::key_from(BytesView(both).substr(secret_bytes))};
  if (is_protected) {
    file.encrypted_seed = both.substr(0, secret_bytes);
  } else {
    file.seed = trust::key_from(BytesView(both).substr(0, secret_bytes));
    if (trust::Authority(*file.seed).public_key() != file.public_key) return std::nullopt;
  }
  if (label == std::string_view::npos) return file;
  file.replaces = trust::from_base64(text.substr(label + kReplacesLabel.size())).value_or("");
  const auto previous = file.previous();
  return previous && previous != file.public_key ? std::optional(std::move(file)) : std::nullopt;
}

std::string issued_line(WallTime time, BytesView signed_certificate) {
  return format_rfc3339(time) + ' ' + trust::to_base64(signed_certificate) + '\n';
}

tl::expected<std::vector<IssuedCertificate>, std::size_t> parse_issued(
    std::string_view text, const AuthorityFile& authority) {
  std::vector<IssuedCertificate> issued;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const auto entry = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(entry.size() + 1, text.size()));
    if (entry.find_first_not_of(' ') == std::string_view::npos) continue;
    auto parsed = parse_issued_line(entry, authority);
    if (!parsed) return tl::make_unexpected(number);
    issued.push_back(std::move(*parsed));
  }
  return issued;
}

}  // namespace headrace::cli
