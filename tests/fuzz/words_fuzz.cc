// Any text as a time, a size, a duration and a mistyped word. A refusal is printable, and an
// accepted value can be formatted and parsed again.
#include "core/base/check.h"
#include "core/base/utf8.h"
#include "core/base/words.h"

namespace headrace {
namespace {

template <typename T>
bool is_accepted(const Result<T>& result) {
  HEADRACE_CHECK(result || is_utf8(result.error().message));
  return result.has_value();
}

void try_words(std::string_view text) {
  if (const auto time = parse_time(text); is_accepted(time)) {
    // An offset can move a time out of the years 0 to 9999, which have four digits.
    const auto again = parse_time(format_time(*time));
    const std::chrono::year_month_day date{std::chrono::floor<std::chrono::days>(*time)};
    const bool has_four_digits = int{date.year()} >= 0 && int{date.year()} <= 9999;
    HEADRACE_CHECK(!has_four_digits || again == std::chrono::floor<std::chrono::seconds>(*time));
  }
  if (const auto size = parse_size(text); is_accepted(size)) {
    HEADRACE_CHECK(parse_size(std::to_string(*size)) == *size);
    HEADRACE_CHECK(format_size(*size).size() <= 6);
  }
  if (const auto span = parse_duration(text); is_accepted(span)) {
    HEADRACE_CHECK(parse_duration(format_age(*span)).value() <= *span);
  }
  const std::string word(text);
  HEADRACE_CHECK(closest_word(word, {word, "members"}) == word);
  HEADRACE_CHECK(is_utf8(did_you_mean(word, {"members", word})));
}

}  // namespace
}  // namespace headrace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  headrace::try_words({reinterpret_cast<const char*>(data), size});
  return 0;
}
