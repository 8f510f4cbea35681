// Fields: reads the keys of one JSON object of a request. Each function reads one key, which may be
// absent. The first error is kept for finish(), so that a caller checks only once. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/reason.h"
#include "headrace/limits/durable.h"
#include "headrace/value.h"

namespace headrace::gateway {

class Fields final {
 public:
  // `object` must outlive this reader.
  explicit Fields(const Value& object);
  explicit Fields(const ParamSet& object) : object_(&object) {}

  // Returns what `convert` makes of the key's value. `convert` returns a Result.
  template <typename Convert>
  auto read(const char* key, const Convert& convert) {
    std::optional<typename std::invoke_result_t<Convert, const Value&>::value_type> value;
    if (const Value* given = find(key)) {
      if (auto made = convert(*given)) {
        value = std::move(*made);
      } else {
        refuse(key, made.error());
      }
    }
    return value;
  }

  // Like read(), for each item of a list.
  template <typename Convert>
  auto list(const char* key, const Convert& convert) {
    using Items = std::vector<typename std::invoke_result_t<Convert, const Value&>::value_type>;
    const auto convert_all = [&](const Value& given) -> Result<Items> {
      const auto* array = given.get_if<Value::Array>();
      if (array == nullptr) return fail(Code::kInvalid, "give a list");
      if (array->size() > limits::kTransactionItems)
        return fail(Code::kInvalid,
                    "give at most " + std::to_string(limits::kTransactionItems) + " items");
      Items items;
      for (const Value& item : *array) {
        auto made = convert(item);
        if (!made) return fail("item " + std::to_string(items.size() + 1) + ": ", made.error());
        items.push_back(std::move(*made));
      }
      return items;
    };
    return read(key, convert_all).value_or(Items());
  }

  std::string text(const char* key) { return read(key, to_text).value_or(""); }
  std::string required_text(const char* key);
  std::vector<std::string> texts(const char* key);  // A list, or one string.
  // These three also accept strings, as a query has them. The bounds are included.
  std::optional<bool> flag(const char* key);
  std::optional<std::uint64_t> number(const char* key, std::uint64_t low, std::uint64_t high);
  std::optional<Millis> duration(const char* key, Millis longest);
  ParamSet typed_map(const char* key);
  Bytes payload();  // From "payload" or "payload_base64".

  void refuse(const char* key, const Error& why);
  // Returns the keys that were not read, for another reader.
  Result<ParamSet> rest() const;
  // Returns `value`, unless a key was invalid or was not read.
  template <typename T>
  Result<T> finish(T value) const {
    return check().map([&] { return std::move(value); });
  }

  static Result<std::string> to_text(const Value& value);

 private:
  // Returns null if the key is absent or null, and after an error.
  const Value* find(const char* key);
  Result<void> check() const;
  bool is_known(const std::string& key) const;

  const ParamSet* object_;
  std::vector<std::string_view> known_;
  const char* missing_ = nullptr;
  Result<void> good_;
};

}  // namespace headrace::gateway
