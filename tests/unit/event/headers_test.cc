// Headers: text to text beside the parameters of an event.
#include "headrace/headers.h"

#include <catch2/catch.hpp>

#include "core/value/value_codec.h"
#include "headrace/limits/events.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

using namespace headrace;

TEST_CASE("headers travel as parameters do") {
  const Headers headers{{"content-type", "json"}, {"trace", ""}, {"\u6e29\u5ea6", "\u2603"}};
  const auto encoded = encode_headers(headers).value();
  CHECK(decode_headers(encoded) == headers);
  const auto params = decode_params(encoded).value();
  CHECK(params.get<std::string>("content-type") == "json");
  CHECK(encode_headers({}).value().empty());
  CHECK(decode_headers({}).empty());
}

TEST_CASE("headers keep to their limits") {
  Headers many;
  for (std::size_t i = 0; i < limits::kHeaders; ++i) many["h" + std::to_string(i)] = "x";
  CHECK(encode_headers(many));
  many["one more"] = "x";
  CHECK(encode_headers(many).error().code == Code::kInvalid);

  CHECK(encode_headers({{std::string(limits::kParamNameBytes, 'n'), "x"}}));
  CHECK_FALSE(encode_headers({{std::string(limits::kParamNameBytes + 1, 'n'), "x"}}));
  CHECK_FALSE(encode_headers({{"", "x"}}));

  constexpr std::size_t kAround = 1 + 2 + 3;  // the map, the name, the size of the text
  CHECK(encode_headers({{"h", std::string(limits::kHeadersBytes - kAround, 'x')}}));
  CHECK_FALSE(encode_headers({{"h", std::string(limits::kHeadersBytes - kAround + 1, 'x')}}));

  CHECK(encode_headers({{"h\xFF", "x"}}).error().message == "header 'h\\xff' is not UTF-8");
  CHECK_FALSE(encode_headers({{"h", "\xFF"}}));
}

TEST_CASE("what a peer sends as headers and is none, is passed over") {
  CHECK(decode_headers("\xc1").empty());
  CHECK(decode_headers("\x82\xa1k\xa1v\xa1x\x01") == Headers{{"k", "v"}});
  CHECK(decode_headers("\x81\xa1k\xa1\xff").empty());
}
