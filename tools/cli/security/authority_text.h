// The text of the files `authority` and `issued`. Pure functions; any thread.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/trust/certificate.h"
#include "headrace/error.h"
#include "headrace/time.h"

namespace headrace::cli {

struct IssuedCertificate {
  trust::Certificate certificate{};
  WallTime time{};
  trust::Key authority{};  // Has signed the certificate.
  std::string line{};      // As in the file, with the line end.
};

// The contents of the file `authority`.
struct AuthorityFile {
  trust::Key public_key{};
  std::optional<trust::Key> seed{};  // Empty if the authority has a passphrase.
  Bytes encrypted_seed{};            // Otherwise, with the salt of the passphrase.
  // While this authority replaces another one: its signed statement of that. Without the signature,
  // whoever can write the file could make all new credentials trust a key of their own.
  Bytes replaces{};

  std::optional<trust::Key> previous() const;  // The public key in `replaces`.
  bool operator==(const AuthorityFile&) const = default;
};

// An empty passphrase stands for none. With a passphrase, both functions take about a second and
// 256 MiB, so that guessing is slow. kFull: that memory is not available.
Result<AuthorityFile> make_authority_file(const trust::Key& seed, std::string_view passphrase,
                                          const std::optional<trust::Key>& previous = {});
// kForbidden: the passphrase is wrong.
Result<trust::Key> decrypt_seed(const AuthorityFile& file, std::string_view passphrase);

// The public key follows the seed, so that damage cannot pass for another authority.
std::string authority_text(const AuthorityFile& file);
// Returns nothing if the text is damaged.
std::optional<AuthorityFile> parse_authority(std::string_view text);

// A line holds the time, a space and the signed certificate.
std::string issued_line(WallTime time, BytesView signed_certificate);
// Skips blank lines. The error is the number of the first line that is damaged, or is neither from
// the authority nor from the previous one.
tl::expected<std::vector<IssuedCertificate>, std::size_t> parse_issued(
    std::string_view text, const AuthorityFile& authority);

}  // namespace headrace::cli
