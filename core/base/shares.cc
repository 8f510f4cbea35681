#include "core/base/shares.h"

#include <algorithm>

#include "core/base/check.h"
#include "core/base/utf8.h"
#include "headrace/limits/shares.h"

namespace headrace {

Shares::Shares(std::size_t table, std::size_t each, const char* unit)
    : together_(table * limits::kLimitedPercent / 100), each_(each), unit_(unit) {}

std::size_t Shares::held_by(std::string_view holder) const {
  const auto at = held_.find(holder);
  return at == held_.end() ? 0 : at->second;
}

bool Shares::fits(std::string_view holder, std::size_t amount) const {
  return holder.empty() || (held_by(holder) + amount <= each_ && total_ + amount <= together_);
}

Result<void> Shares::check(std::string_view holder, std::size_t amount,
                           std::string_view remedy) const {
  if (fits(holder, amount)) return {};
  const bool own = held_by(holder) + amount > each_;
  const std::string who = own ? "the credential " + shown(holder) + " has used up its share"
                              : "the clients with limited roles have used up their share";
  return fail(Code::kFull, who + " of this node; the limit is " +
                               std::to_string(own ? each_ : together_) + ' ' + unit_ + ": " +
                               std::string(remedy));
}

void Shares::take(std::string_view holder, std::size_t amount) {
  if (holder.empty() || amount == 0) return;
  auto at = held_.find(holder);
  if (at == held_.end()) at = held_.emplace(holder, 0).first;
  at->second += amount;
  total_ += amount;
}

void Shares::release(std::string_view holder, std::size_t amount) {
  if (holder.empty() || amount == 0) return;
  const auto at = held_.find(holder);
  HEADRACE_CHECK(at != held_.end() && at->second >= amount);
  total_ -= amount;
  at->second -= amount;
  if (at->second == 0) held_.erase(at);
}

void Shares::clear() {
  held_.clear();
  total_ = 0;
}

std::string Shares::in_excess(std::string_view newest) const {
  if (held_by(newest) > each_) return std::string(newest);
  if (total_ <= together_) return {};
  return std::ranges::max_element(held_, {}, [](const auto& one) { return one.second; })->first;
}

}  // namespace headrace
