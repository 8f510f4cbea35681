#include "core/router/hello_refusal.h"

#include "core/base/utf8.h"
#include "core/call/calls.h"
#include "core/wire/call.h"
#include "core/wire/frame.h"

namespace headrace {

std::optional<Bytes> refuse_hello(BytesView frame, const Error& why) {
  wire::FrameReader reader(frame);
  const bool is_from_leaf = !reader.head().sender.is_zero();
  if (!reader.ok() || reader.head().version != wire::kProtocolVersion || is_from_leaf) return {};
  while (const auto message = reader.next()) {
    wire::Reader in(*message);
    in.array(UINT32_MAX);
    if (in.u64() != wire::number(call::Hello::kKind)) continue;
    const std::string text = fit_text(why.message, limits::kErrorBytes / 2);
    const wire::AnswerMessage refusal{in.u64(), static_cast<std::uint8_t>(why.code), text, {}};
    if (!in.ok()) return {};
    Bytes answer;
    encode(answer, refusal);
    wire::FrameBuilder frames{wire::FrameHead{}};
    frames.append(answer);
    return frames.take();
  }
  return {};
}

}  // namespace headrace
