#include "nodes/json/json_parse.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <nlohmann/json.hpp>

namespace headrace {
namespace {

// Whether `integer` is the shortest form of `value`, filled up with zeros.
bool prints_alike(double value, std::string_view integer) {
  std::array<char, 32> text{};
  const char* end = std::to_chars(text.begin(), text.end(), value, std::chars_format::scientific).ptr;
  std::string digits(text.cbegin(), std::find(text.cbegin(), end, 'e'));
  std::erase(digits, '.');
  return integer.substr(0, integer.find_last_not_of('0') + 1) == digits;
}

// Called by nlohmann's parser for each piece. Returning false ends the parse; error_ says why.
class Builder final : public nlohmann::json_sax<nlohmann::json> {
 public:
  Builder(std::size_t depth, LongIntegers long_integers)
      : depth_(depth), long_integers_(long_integers) {}

  bool null() override { return put({}); }
  bool boolean(bool value) override { return put(value); }
  bool number_integer(number_integer_t value) override { return put(value); }
  bool number_unsigned(number_unsigned_t value) override { return put(value); }
  bool number_float(number_float_t value, const string_t& digits) override {
    const auto point = digits.find_first_not_of("-0123456789");
    if (point == string_t::npos) {
      if (long_integers_ != LongIntegers::kRefused && prints_alike(value, digits)) return put(value);
      return stop("the integer " + digits +
                  " does not fit into 64 bits; write it as a string, or with a decimal point");
    }
    // The parser has put the first byte of the locale's decimal point there, and has called strtod().
    if (std::string_view(".eE").find(digits[point]) == std::string_view::npos) {
      auto plain = digits;
      plain[point] = '.';
      std::from_chars(plain.data(), plain.data() + plain.size(), value);
    }
    return put(value);
  }
  bool string(string_t& value) override { return put(std::move(value)); }
  bool binary(binary_t&) override { return stop("there is no binary in JSON"); }
  bool start_object(std::size_t) override { return open(ParamSet()); }
  bool key(string_t& name) override {
    open_.back().members.push_back({std::move(name), {}});
    return true;
  }
  bool end_object() override { return close(); }
  bool start_array(std::size_t) override { return open(Value::Array()); }
  bool end_array() override { return close(); }
  bool parse_error(std::size_t, const std::string&,
                   const nlohmann::detail::exception& error) override {
    std::string_view what = error.what();  // "[json.exception.parse_error.101] parse error ..."
    what.remove_prefix(std::min(what.find(']') + 2, what.size()));
    return stop(std::string(what));
  }

  Result<Value> take() {
    if (!error_.empty()) return fail(Code::kInvalid, error_);
    return std::move(root_);
  }

 private:
  struct Open {
    Value value;                 // array or map
    std::vector<Param> members;  // of a map, sorted at its end; the last one's value may be to come
  };

  bool stop(std::string why) {
    error_ = std::move(why);
    return false;
  }
  bool open(Value container) {
    if (open_.size() >= depth_) {
      return stop("nested more than " + std::to_string(depth_) + " levels deep");
    }
    open_.push_back({std::move(container), {}});
    return true;
  }
  bool close() {
    Value done = std::move(open_.back().value);
    if (done.type() == Value::Type::kMap) done = ParamSet(std::move(open_.back().members));
    open_.pop_back();
    return put(std::move(done));
  }
  bool put(Value value) {
    if (open_.empty()) {
      root_ = std::move(value);
    } else if (auto* array = open_.back().value.get_if<Value::Array>()) {
      array->push_back(std::move(value));
    } else {
      open_.back().members.back().value = std::move(value);
    }
    return true;
  }

  const std::size_t depth_;
  const LongIntegers long_integers_;
  Value root_;
  std::vector<Open> open_;
  std::string error_;
};

}  // namespace

Result<Value> parse_json(std::string_view text, std::size_t depth, LongIntegers long_integers) {
  // The parser takes a NUL byte for the end of the text.
  if (text.find_first_not_of('\0', text.find('\0')) != std::string_view::npos)
    return fail(Code::kInvalid, "the JSON text contains a NUL byte; save it as UTF-8");
  Builder builder(depth, long_integers);
  nlohmann::json::sax_parse(text.begin(), text.end(), &builder);
  return builder.take();
}

}  // namespace headrace
