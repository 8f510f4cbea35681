#include "tools/cli/jobs/json_records.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace headrace::cli {
namespace {

bool is_among_bytes(char byte, std::string_view bytes) {
  return bytes.find(byte) != std::string_view::npos;
}

}  // namespace

void JsonRecords::feed(std::string_view chunk) {
  undecoded_ += chunk;
  if (encoding_ == Encoding::kUnknown) {
    if (undecoded_.size() < 2) return;
    // JSON begins with an ASCII character, so a zero byte shows UTF-16 without a byte order mark.
    encoding_ = Encoding::kUtf8;
    if (undecoded_.starts_with("\xFF\xFE") || undecoded_[1] == 0)
      encoding_ = Encoding::kUtf16Little;
    if (undecoded_.starts_with("\xFE\xFF") || undecoded_[0] == 0) encoding_ = Encoding::kUtf16Big;
  }
  std::string_view rest = undecoded_;
  while (encoding_ == Encoding::kUtf8 && !rest.empty()) {
    take_byte(rest.front());
    rest.remove_prefix(1);
    if (refused_ || !in_string_ || escaped_) continue;
    // The plain text of a string changes no state. `rest` ends at the zero byte of `undecoded_`.
    const auto plain =
        std::min(std::strcspn(rest.data(), "\"\\\r\n"), most_bytes_ - open_.text.size());
    open_.text += rest.substr(0, plain);
    rest.remove_prefix(plain);
  }
  const std::size_t high = encoding_ == Encoding::kUtf16Little ? 1 : 0;
  for (; rest.size() >= 2; rest.remove_prefix(2)) {
    take_unit(char32_t{static_cast<unsigned char>(rest[high])} << 8U |
              static_cast<unsigned char>(rest[1 - high]));
  }
  undecoded_ = std::string(rest);
}

void JsonRecords::finish() {
  for (const char byte : std::exchange(undecoded_, {})) take_byte(byte);
  if (refused_) return;
  if (depth_ > 0) {
    end_object();
  } else if (in_array_) {
    refuse(line_, "the input ends inside an array, so it may be incomplete");
  }
}

std::optional<JsonRecord> JsonRecords::next() {
  if (ready_.empty()) return std::nullopt;
  auto record = std::move(ready_.front());
  ready_.pop_front();
  return record;
}

// Converts one code unit of UTF-16 to UTF-8.
void JsonRecords::take_unit(char32_t unit) {
  const char32_t high = std::exchange(high_surrogate_, 0);
  if ((high != 0) != (unit >> 10U == 0x37)) {
    return refuse(line_, "the input is not valid UTF-16; save it as UTF-8");
  }
  if (unit >> 10U == 0x36) {
    high_surrogate_ = unit;
    return;
  }
  const char32_t code = high == 0 ? unit : 0x10000 + ((high & 0x3FFU) << 10U | (unit & 0x3FFU));
  if (code < 0x80) return take_byte(static_cast<char>(code));
  unsigned following = 1U + unsigned{code >= 0x800} + unsigned{code >= 0x10000};
  take_byte(static_cast<char>(0xFF80U >> following | code >> (6 * following)));
  while (following-- > 0) take_byte(static_cast<char>(0x80U | (code >> (6 * following) & 0x3FU)));
}

void JsonRecords::take_byte(char byte) {
  if (refused_) return;
  // A second object after a complete value shows that the first object lacks its closing brace.
  if (depth_ > 0 && !in_string_ && byte == '{' && !is_among_bytes(last_token_, ":,[")) end_object();
  depth_ > 0 ? take_in_object(byte) : take_between_objects(byte);
  if (byte == '\r' || (byte == '\n' && !after_return_)) {
    if (!std::exchange(line_has_text_, false) && first_empty_line_ == 0) first_empty_line_ = line_;
    ++line_;
  }
  line_has_text_ = line_has_text_ || !is_among_bytes(byte, " \t\r\n\xEF\xBB\xBF");
  after_return_ = byte == '\r';
}

void JsonRecords::take_between_objects(char byte) {
  // Also skips the DOS end-of-file mark, and byte order marks, which joined files have inside.
  if (is_among_bytes(byte, " \t\r\n,\xEF\xBB\xBF\x1A")) return;
  if (byte == (in_array_ ? ']' : '[')) {
    in_array_ = !in_array_;
  } else if (byte == '{') {
    open_ = {.line = line_, .empty_line = first_empty_line_};
    take_in_object(byte);
  } else {
    refuse(line_, R"(expected a JSON object, such as {"frame": 7})");
  }
}

void JsonRecords::take_in_object(char byte) {
  if (open_.text.size() == most_bytes_) {
    return refuse(open_.line, "the object is larger than " + std::to_string(most_bytes_) +
                                  " bytes; store the data elsewhere and send a reference");
  }
  if (in_string_ && is_among_bytes(byte, "\r\n")) return end_object();
  open_.text += byte;
  if (in_string_) {
    in_string_ = escaped_ || byte != '"';
    escaped_ = !escaped_ && byte == '\\';
    return;
  }
  in_string_ = byte == '"';
  if (!is_among_bytes(byte, " \t\r\n")) last_token_ = byte;
  if (byte == '{') ++depth_;
  if (byte == '}' && --depth_ == 0) end_object();
}

void JsonRecords::end_object() {
  ready_.push_back(std::exchange(open_, {}));
  depth_ = 0;
  in_string_ = escaped_ = false;
}

void JsonRecords::refuse(std::uint64_t line, std::string fault) {
  if (!std::exchange(refused_, true)) ready_.push_back({.line = line, .fault = std::move(fault)});
}

}  // namespace headrace::cli
