// The shortcuts for Terms, compared with the general encoder and decoder.
#include "core/job/terms_codec.h"

#include <catch2/catch.hpp>

namespace headrace::job {
namespace {

TEST_CASE("the shortcut for default terms writes the bytes of the general encoder") {
  const Bytes headers(GENERATE(1UL, 255UL, 256UL, limits::kHeadersBytes), 'h');
  CHECK(encode_default_terms(headers) == call::to_bytes(Terms{.headers = headers}));
  CHECK(encode_default_terms({}).empty());
}

TEST_CASE("terms are decoded as by the general decoder, also if they are cut or changed") {
  const auto check_decoding = [](BytesView encoded) {
    Terms quick, general;
    const bool is_valid = call::from_bytes(encoded, general);
    REQUIRE(decode_terms(encoded, quick) == is_valid);
    if (is_valid) CHECK(call::to_bytes(quick) == call::to_bytes(general));
    return is_valid;
  };
  const Bytes encoded = call::to_bytes(Terms{.headers = "headers"});
  CHECK(check_decoding(encoded));
  CHECK(check_decoding(call::to_bytes(Terms{.key = "key", .headers = "headers"})));
  CHECK_FALSE(check_decoding(encode_default_terms(Bytes(limits::kHeadersBytes + 1, 'h'))));
  for (std::size_t at = 0; at < encoded.size(); ++at) {
    CHECK_FALSE(check_decoding(encoded.substr(0, at)));
    Bytes changed = encoded;
    ++changed[at];
    check_decoding(changed);
  }
}

}  // namespace
}  // namespace headrace::job
