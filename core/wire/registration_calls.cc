#include "core/wire/registration_calls.h"

#include "headrace/limits/daemon.h"
#include "headrace/limits/messages.h"

namespace headrace::wire {

void put(Writer& out, const RegistrationText& text) {
  out.array(3).text(text.topic).text(text.action).map(text.settings.size());
  for (const auto& [key, value] : text.settings) out.text(key).text(value);
}

void read(Reader& in, RegistrationText& text) {
  auto fields = in.array(32);
  if (fields < 3) in.fail();
  text.topic = in.text(limits::kTopicBytes);
  text.action = in.text(limits::kNameBytes);
  const auto settings = in.map(limits::kActionSettings);
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < settings && in.ok(); ++i) {
    std::string key(in.text(limits::kNameBytes));
    text.settings.emplace_back(std::move(key), in.text(limits::kActionSettingBytes));
    bytes += text.settings.back().first.size() + text.settings.back().second.size();
    if (bytes > limits::kActionSettingBytes) in.fail();
  }
  for (; fields > 3 && in.ok(); --fields) in.skip();
}

Bytes encode_registration_number(std::uint64_t number) {
  Bytes bytes;
  Writer(bytes).array(1).u64(number);
  return bytes;
}

bool decode_body(BytesView body, std::uint64_t& number) {
  Reader in(body);
  if (in.array(32) < 1) in.fail();
  number = in.u64();
  return in.ok();
}

Bytes encode_body(const std::vector<KeptRegistration>& rows) {
  Bytes bytes;
  Writer out(bytes);
  out.array(rows.size());
  for (const auto& row : rows) {
    out.array(7).u64(row.number);
    put(out, row.text);
    out.u64(row.offered).u64(row.acted).u64(row.failed).u64(row.dropped).text(row.error);
  }
  return bytes;
}

bool decode_body(BytesView body, std::vector<KeptRegistration>& rows) {
  Reader in(body);
  const auto count = in.array(limits::kKeptRegistrations);
  for (std::size_t i = 0; i < count && in.ok(); ++i) {
    KeptRegistration row;
    auto fields = in.array(32);
    if (fields < 7) in.fail();
    row.number = in.u64();
    read(in, row.text);
    row.offered = in.u64();
    row.acted = in.u64();
    row.failed = in.u64();
    row.dropped = in.u64();
    row.error = in.text(limits::kErrorBytes);
    for (; fields > 7 && in.ok(); --fields) in.skip();
    rows.push_back(std::move(row));
  }
  return in.ok();
}

}  // namespace headrace::wire
