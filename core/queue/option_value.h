// The value of an option, as what the option needs. A text may stand for anything, as on a command line.
//
// What does not fit latches, and reads as something harmless.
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
  std::vector<std::string> texts();  // a list, or with commas
  bool unlimited() const;
  bool flag();
  std::size_t choice(std::span<const std::string_view> names);
  std::uint64_t number(std::uint64_t low, std::uint64_t high);
  std::uint64_t limit(std::uint64_t low, std::uint64_t high);  // UINT64_MAX: unlimited
  Millis duration(Millis low);                                 // kLongestDuration: unlimited
  Nanos interval();                                            // of a rate; 0: unlimited
  double share();                                              // "50%", 0.5; 0: it is none

  void refuse(std::string why);
  const std::string& fault() const { return fault_; }

 private:
  void wants(const std::string& what);

  const Value& value_;
  std::string text_, fault_;
};

}  // namespace headrace::job
