#include "core/client/call_table.h"

#include <algorithm>

namespace headrace::client {

OpenCall& CallTable::open(MonoTime now, std::uint64_t number, OpenCall call) {
  bytes_ += call.bytes;
  if (!call.adders.empty()) joined_jobs_ += call.adders.size() - 1;
  waits_ += call.request.in_rounds ? 1 : 0;
  OpenCall& open = calls_.emplace(number, std::move(call)).first->second;
  set_due(number, open, now + kRepeatEvery + open.request.patience);
  if (call::follows_of(open.request.call) != nullptr) adds_.open(number, open.request.call);
  return open;
}

OpenCall* CallTable::find(std::uint64_t number) {
  const auto at = calls_.find(number);
  return at == calls_.end() ? nullptr : &at->second;
}

OpenCall CallTable::take(std::uint64_t number) {
  OpenCall call = std::move(calls_.extract(number).mapped());
  bytes_ -= call.bytes;
  if (!call.adders.empty()) joined_jobs_ -= call.adders.size() - 1;
  waits_ -= call.request.in_rounds ? 1 : 0;
  adds_.give_up(number);
  return call;
}

void CallTable::fail_if(
    const std::function<std::optional<Error>(std::uint64_t, const OpenCall&)>& error_of,
    Completions& out) {
  for (auto at = calls_.begin(); at != calls_.end();) {
    const auto& [number, call] = *at++;
    if (auto error = error_of(number, call)) out.push_back({take(number), fail(std::move(*error))});
  }
}

void CallTable::set_due(std::uint64_t number, OpenCall& call, MonoTime due) {
  call.due = std::min(call.request.deadline.at(), due);
  due_.emplace(call.due, number);
}

std::uint64_t CallTable::pop_due(MonoTime now) {
  while (next_due() <= now) {
    const auto number = due_.top().second;
    due_.pop();
    if (const OpenCall* call = find(number); call != nullptr && call->due <= now) return number;
  }
  return 0;
}

bool CallTable::any_of(const std::function<bool(const OpenCall&)>& holds) const {
  return std::ranges::any_of(calls_, [&](const auto& one) { return holds(one.second); });
}

bool CallTable::has_unsent() const {
  return any_of([](const OpenCall& call) { return !call.sent; });
}

}  // namespace headrace::client
