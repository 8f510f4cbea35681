#include "core/job/terms_codec.h"

namespace headrace::job {
namespace {

// The encoded defaults up to the headers. A later field changes the length in the first byte.
BytesView terms_before_headers() {
  // Never freed, because threads may read the bytes while the process exits.
  static const Bytes* const before = [] {
    const Bytes headers = "h";
    Bytes last_field;
    wire::Writer(last_field).bin(headers);
    const Bytes whole = call::to_bytes(Terms{.headers = headers});
    HEADRACE_CHECK(whole.ends_with(last_field));
    return new Bytes(whole, 0, whole.size() - last_field.size());
  }();
  return *before;
}

}  // namespace

Bytes encode_default_terms(BytesView headers) {
  constexpr std::size_t kLengthBytes = 3;
  Bytes encoded;
  if (headers.empty()) return encoded;
  const auto before = terms_before_headers();
  encoded.reserve(before.size() + kLengthBytes + headers.size());
  wire::Writer(encoded).raw(before).bin(headers);
  return encoded;
}

bool decode_terms(BytesView encoded, Terms& terms) {
  const auto before = terms_before_headers();
  if (!encoded.starts_with(before)) return call::from_bytes(encoded, terms);
  wire::Reader in(encoded.substr(before.size()));
  terms.headers = Bytes(in.bin(limits::kHeadersBytes));
  return in.ok();
}

}  // namespace headrace::job
