#include "tools/cli/security/authority_text.h"

#include <algorithm>
#include <utility>

#include "core/trust/authority.h"

namespace headrace::cli {
namespace {

constexpr std::string_view kAuthorityPrefix = "hra1_";

std::optional<IssuedCertificate> parse_issued_line(std::string_view text,
                                                   const trust::Key& authority) {
  const auto space = std::min(text.find(' '), text.size());
  const auto time = parse_rfc3339(text.substr(0, space));
  const auto bytes = trust::from_base64(text.substr(space));
  if (!time || !bytes) return std::nullopt;
  auto certificate = trust::open_certificate(*bytes, authority);
  if (!certificate) return std::nullopt;
  return IssuedCertificate{std::move(*certificate), *time};
}

}  // namespace

std::string authority_text(const trust::Key& seed) {
  const trust::Authority authority(seed);
  const auto both = Bytes(trust::bytes_of(seed)).append(trust::bytes_of(authority.public_key()));
  return std::string(kAuthorityPrefix) + trust::to_base64(both) + '\n';
}

std::optional<trust::Key> parse_authority(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \n"), text.size()));
  if (!text.starts_with(kAuthorityPrefix)) return std::nullopt;
  const auto bytes = trust::from_base64(text.substr(kAuthorityPrefix.size()));
  if (!bytes) return std::nullopt;
  const BytesView both = *bytes;
  const auto seed = trust::key_from(both.substr(0, sizeof(trust::Key)));
  if (!seed) return std::nullopt;
  const auto public_key = trust::key_from(both.substr(sizeof(trust::Key)));
  return public_key == trust::Authority(*seed).public_key() ? seed : std::nullopt;
}

std::string issued_line(WallTime time, BytesView signed_certificate) {
  return format_rfc3339(time) + ' ' + trust::to_base64(signed_certificate) + '\n';
}

tl::expected<std::vector<IssuedCertificate>, std::size_t> parse_issued(
    std::string_view text, const trust::Key& authority) {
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
