// Shares: counts how much of one of a node's tables each limited credential holds, so that one
// client cannot fill the table for everybody.
//
// A holder is the name of a credential with the role client or viewer. The empty holder stands for
// every other caller, which is not counted and always fits. The table's owner checks its own limit.
// A value for one thread.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include "headrace/error.h"

namespace headrace {

class Shares final {
 public:
  // One holder may take `each`, and all holders together limits::kLimitedPercent of `table`.
  // `unit` is a literal that completes "the limit is 512 ...".
  Shares(std::size_t table, std::size_t each, const char* unit);

  bool fits(std::string_view holder, std::size_t amount) const;
  // Like fits(), but fails with kFull. `remedy` ends the message.
  Result<void> check(std::string_view holder, std::size_t amount, std::string_view remedy) const;
  // Counts the amount even if it does not fit.
  void take(std::string_view holder, std::size_t amount);
  void release(std::string_view holder, std::size_t amount);
  void clear();

  std::size_t total() const { return total_; }
  // The holder that must give something up, or an empty string if no limit is exceeded. This is
  // `newest` if that holder exceeds its own share, and otherwise the largest holder.
  std::string in_excess(std::string_view newest) const;

 private:
  std::size_t held_by(std::string_view holder) const;

  std::size_t together_;
  std::size_t each_;
  const char* unit_;
  std::map<std::string, std::size_t, std::less<>> held_;  // No amount is 0.
  std::size_t total_ = 0;
};

}  // namespace headrace
