// JsonRecords: splits a stream of bytes into the texts of JSON objects, without parsing them.
//
// The usual input has one object on each line (JSON Lines). Objects that span several lines and one
// array of objects are accepted too. The input is UTF-8 or UTF-16, with any line endings.
// One thread; no input or output. Memory: one object and one chunk.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace::cli {

struct JsonRecord {
  std::uint64_t line = 0;        // The line on which the object begins, counted from 1.
  std::string text{};            // The object in UTF-8. It may be malformed.
  std::string fault{};           // If this is set, the input cannot be read from `line` on.
  std::uint64_t empty_line = 0;  // The first empty line before the object, or 0.
};

class JsonRecords final {
 public:
  // The default limit leaves room for the largest payload and parameters of a job.
  explicit JsonRecords(std::size_t most_bytes = 2 * limits::kJobPayloadBytes)
      : most_bytes_(most_bytes) {}

  void feed(std::string_view chunk);
  void finish();  // Call this once, at the end of the input.
  // Returns the next complete record, if there is one. No record follows a fault.
  std::optional<JsonRecord> next();

 private:
  enum class Encoding : std::uint8_t { kUnknown, kUtf8, kUtf16Little, kUtf16Big };

  void take_unit(char32_t unit);
  void take_byte(char byte);
  void take_between_objects(char byte);
  void take_in_object(char byte);
  void end_object();
  void refuse(std::uint64_t line, std::string fault);

  std::size_t most_bytes_;
  Encoding encoding_ = Encoding::kUnknown;
  std::string undecoded_;
  char32_t high_surrogate_ = 0;
  std::uint64_t line_ = 1, first_empty_line_ = 0;
  bool line_has_text_ = false;
  bool after_return_ = false, in_array_ = false, refused_ = false;

  JsonRecord open_;
  std::size_t depth_ = 0;  // 0 between objects.
  bool in_string_ = false, escaped_ = false;
  char last_token_ = 0;  // The last byte outside strings that is not white space.
  std::deque<JsonRecord> ready_;
};

}  // namespace headrace::cli
