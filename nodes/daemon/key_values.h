// KeyValues: what people write as KEY=VALUE, or as the keys of a table in a file, taken one by one
// by those who know them.
//
// The first thing that is wrong latches: what is taken afterwards has its default, so that a reader
// asks done() once at its end. The error names the key, and the line if it came from a file. Plain
// state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "headrace/error.h"
#include "headrace/time.h"

namespace headrace::daemon {

struct KeyValue {
  std::string key;
  std::string text;
  std::string where = {};  // "FILE:12: "; goes before what is said of it
};

// Returns the key in lower case, with `-` between its words.
std::string dashed_key(std::string_view key);
// Splits a setting with several values, such as `header`, at its line breaks.
std::vector<std::string> setting_lines(std::string_view text);
// Whether the key may have several values.
bool is_list_key(std::string_view key);

class KeyValues final {
 public:
  explicit KeyValues(std::vector<KeyValue> settings) : left_(std::move(settings)) {}

  // `-` and `_` in a key are the same.
  std::optional<std::string> take(std::string_view key);
  std::string text(std::string_view key, std::string fallback);
  std::string required(std::string_view key);
  bool flag(std::string_view key, bool fallback);  // true or false
  std::uint64_t number(std::string_view key, std::uint64_t fallback, std::uint64_t low,
                       std::uint64_t high);
  // Written as bytes, or with a unit: "10MB".
  std::uint64_t size(std::string_view key, std::uint64_t fallback);
  // Written as seconds, fractions included, or with units: "5m".
  Millis seconds(std::string_view key, Millis fallback, Millis low, Millis high);

  // Of the key that was taken last.
  void refuse(const std::string& why);
  // kInvalid: what latched, or a key that nobody took.
  Result<void> done() const;

 private:
  std::vector<KeyValue> left_;
  KeyValue last_;
  std::vector<std::string> known_;  // The keys that were asked for.
  std::optional<Error> error_;
  std::string missing_;  // The required key, if its absence is the error.
};

}  // namespace headrace::daemon
