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
};

// The public key follows the seed, so that damage cannot pass for another authority.
std::string authority_text(const trust::Key& seed);
// Returns the seed, or nothing if the text is damaged.
std::optional<trust::Key> parse_authority(std::string_view text);

// A line holds the time, a space and the signed certificate.
std::string issued_line(WallTime time, BytesView signed_certificate);
// Skips blank lines. The error is the number of the first line that is damaged or is from another
// authority.
tl::expected<std::vector<IssuedCertificate>, std::size_t> parse_issued(std::string_view text,
                                                                       const trust::Key& authority);

}  // namespace headrace::cli
