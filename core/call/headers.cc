#include "headrace/headers.h"

#include <algorithm>

#include "core/base/utf8.h"
#include "core/call/event_row.h"
#include "core/wire/codec.h"
#include "headrace/limits/events.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace {
namespace {

tl::unexpected<Error> invalid(const std::string& name, const std::string& why) {
  return fail(Code::kInvalid, "header " + shown(name) + " " + why);
}

std::size_t most_encoded_bytes(const Headers& headers) {
  constexpr std::size_t kLengthBytes = 3;  // Before the map and before each string.
  std::size_t bytes = kLengthBytes;
  for (const auto& [name, text] : headers) bytes += 2 * kLengthBytes + name.size() + text.size();
  return bytes;
}

}  // namespace

Result<Bytes> encode_headers(const Headers& headers) {
  Bytes bytes;
  if (headers.empty()) return bytes;
  if (headers.size() > limits::kHeaders) {
    return fail(Code::kInvalid, std::to_string(headers.size()) + " headers; the limit is " +
                                    std::to_string(limits::kHeaders));
  }
  bytes.reserve(std::min(most_encoded_bytes(headers), limits::kHeadersBytes));
  wire::Writer out(bytes);
  out.map(headers.size());
  for (const auto& [name, text] : headers) {
    if (name.empty() || name.size() > limits::kParamNameBytes) {
      return invalid(name, "has a name that is not 1 to " +
                               std::to_string(limits::kParamNameBytes) + " bytes long");
    }
    if (!is_utf8(name) || !is_utf8(text)) return invalid(name, "is not UTF-8");
    if (name == kDurableHeader || name == kLocalHeader)
      return invalid(name, "is reserved for Headrace: use another name");
    out.text(name).text(text);
    if (bytes.size() > limits::kHeadersBytes) {
      return invalid(name, "does not fit: the limit for all headers together is " +
                               std::to_string(limits::kHeadersBytes) + " bytes");
    }
  }
  return bytes;
}

Headers decode_headers(BytesView encoded) {
  Headers headers;
  if (encoded.empty()) return headers;
  wire::Reader in(encoded);
  for (auto left = in.map(limits::kHeaders); left > 0 && in.ok(); --left) {
    const auto name = in.text(limits::kParamNameBytes);
    const auto text = in.text(limits::kHeadersBytes);
    if (in.ok() && is_utf8(name) && is_utf8(text)) headers.emplace(name, text);
  }
  return headers;
}

}  // namespace headrace
