#include "core/router/hello_refusal.h"

#include "core/base/utf8.h"
#include "core/call/calls.h"
#include "core/wire/call.h"
#include "core/wire/frame.h"

namespace headrace {

std::optional<ClientHello> read_client_hello(BytesView message) {
  wire::Reader in(message);
  const auto fields = in.array(UINT32_MAX);
  if (in.u64() != wire::number(call::Hello::kKind)) return {};
  ClientHello hello{in.u64()};
  if (fields > 2) hello.user = fit_text(in.bin(limits::kFrameBytes), limits::kNameBytes);
  return in.ok() ? std::optional(hello) : std::nullopt;
}

Bytes hello_refusal(std::uint64_t call, const Error& why) {
  const std::string text = fit_text(why.message, limits::kErrorBytes / 2);
  Bytes answer;
  encode(answer, wire::AnswerMessage{call, static_cast<std::uint8_t>(why.code), text, {}});
  return answer;
}

std::optional<Bytes> refuse_hello(BytesView frame, const Error& why) {
  wire::FrameReader reader(frame);
  const bool is_from_leaf = !reader.head().sender.is_zero();
  if (is_from_leaf) return {};
  while (const auto message = reader.next()) {
    const auto hello = read_client_hello(*message);
    if (!hello) continue;
    wire::FrameBuilder frames{wire::FrameHead{}};
    frames.append(hello_refusal(hello->call, why));
    return frames.take();
  }
  return {};
}

}  // namespace headrace
