// Any bytes as the columns of an outbox row, one to a line, and as the URL of a database. A row is
// refused with a reason that can be stored, or its parameters come through the codec unchanged.
#include "core/base/check.h"
#include "core/base/utf8.h"
#include "core/value/value_codec.h"
#include "nodes/database/item.h"
#include "nodes/database/url.h"

using namespace headrace;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::string_view rest(reinterpret_cast<const char*>(data), size);
  static_cast<void>(database::parse_url(std::string(rest)));
  const auto column = [&rest] {
    std::string line(rest.substr(0, rest.find('\n')));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    return line;
  };
  const auto item = database::to_item({column(), column(), column(), column(), column(), column()});
  if (!item) {
    const auto why = printable(item.error().message);
    HEADRACE_CHECK(!why.empty() && is_utf8(why) && why.find('\0') == std::string::npos);
    return 0;
  }
  const auto bytes = std::visit([](const auto& one) { return encode(one.params); }, *item);
  HEADRACE_CHECK(bytes && encode(decode_params(*bytes).value()) == bytes.value());
  return 0;
}
