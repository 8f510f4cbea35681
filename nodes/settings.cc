#include "headrace/settings.h"

#include <chrono>
#include <cstdint>
#include <iterator>
#include <optional>
#include <utility>

#include "core/base/deadline.h"
#include "core/settings/settings_table.h"
#include "core/value/value_codec.h"
#include "headrace/limits/fields.h"
#include "nodes/control/call_target.h"

namespace headrace {
namespace {

tl::unexpected<Error> target_closed() { return fail(Code::kClosed, "the node is closed"); }

Result<void> change(CallTarget& target, std::string name, std::optional<Bytes> value,
                    Millis timeout) {
  if (auto good = check_setting_name(name); !good) return good;
  const auto made =
      ask(target, call::ChangeSetting{{}, std::move(name), std::move(value)}, timeout);
  return made ? Result<void>{} : fail(made.error());
}

}  // namespace

Result<void> Settings::set(std::string name, const Value& value, Millis timeout) {
  const auto target = target_.lock();
  if (!target) return target_closed();
  auto encoded = encode(value, SIZE_MAX);  // The check below names the limit of a setting.
  if (!encoded) return fail(encoded.error());
  if (encoded->size() > limits::kSettingBytes) {
    return fail(Code::kInvalid, "the value of setting " + name + " has " +
                                    std::to_string(encoded->size()) + " bytes, but the limit is " +
                                    std::to_string(limits::kSettingBytes));
  }
  return change(*target, std::move(name), std::move(*encoded), timeout);
}

Result<void> Settings::remove(std::string name, Millis timeout) {
  const auto target = target_.lock();
  return target ? change(*target, std::move(name), {}, timeout) : target_closed();
}

Result<Value> Settings::get(std::string name, Millis timeout) const {
  auto found = entry(std::move(name), timeout);
  if (!found) return fail(found.error());
  return std::move(found->value);
}

Result<Setting> Settings::entry(std::string name, Millis timeout) const {
  const auto target = target_.lock();
  if (!target) return target_closed();
  auto found = ask(*target, call::ReadSettings{std::move(name)}, timeout);
  if (!found) return fail(found.error());
  if (found->size() != 1)
    return fail(Code::kProtocol, "the node's answer does not contain the setting");
  return std::move(found->front());
}

Result<std::vector<Setting>> Settings::list(std::string prefix, Millis timeout) const {
  const auto target = target_.lock();
  if (!target) return target_closed();
  const auto begin = std::chrono::steady_clock::now();
  std::vector<Setting> all;
  for (;;) {
    const auto spent = std::chrono::duration_cast<Millis>(std::chrono::steady_clock::now() - begin);
    if (spent >= time_to_answer(timeout)) {
      return fail(Code::kTimeout, "there are too many settings to be read in the time given");
    }
    auto page = ask(*target,
                    call::ReadSettings{prefix, true, all.empty() ? std::string() : all.back().name},
                    timeout - std::min(spent, timeout));
    if (!page) return page;
    if (page->empty()) return all;
    std::move(page->begin(), page->end(), std::back_inserter(all));
  }
}

}  // namespace headrace
