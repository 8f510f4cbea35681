// OptionValue: converts the value of an option to the type that the option needs. A string may
// represent any type, as on a command line. After an invalid value, fault() keeps the first error,
// and the conversion returns something harmless.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "headrace/value.h"

namespace headrace::job {

class OptionValue final {
 public:
  explicit OptionValue(const Value& value);

  const std::string& text() const { return text_; }
  std::vector<std::string> texts();  // From a list, or from a string with commas.
  bool unlimited() const;
  bool flag();
  std::size_t choice(std::span<const std::string_view> names);
  std::uint64_t number(std::uint64_t low, std::uint64_t high);
  std::uint64_t limit(std::uint64_t low, std::uint64_t high);  // UINT64_MAX means unlimited.
  Millis duration(Millis low);                                 // kLongestDuration means unlimited.
  Nanos interval();                                            // From a rate. 0 means unlimited.
  double share();                                              // From "50%" or 0.5. Otherwise 0.

  void refuse(std::string why);
  const std::string& fault() const { return fault_; }

 private:
  void wants(const std::string& what);

  const Value& value_;
  std::string text_, fault_;
};

}  // namespace headrace::job
