#include "nodes/events/warnings.h"

#include <array>
#include <atomic>
#include <functional>
#include <string>

#include "core/base/utf8.h"

namespace headrace::runtime {
namespace {

// Takes no lock, which a forked child could inherit in the locked state.
bool is_new_mistake(const std::string& mistake) {
  static std::array<std::atomic<std::size_t>, 8> reported{};  // More than there are kinds.
  const std::size_t hash = std::hash<std::string>{}(mistake) | 1U;
  for (auto& entry : reported) {
    std::size_t before = 0;
    if (entry.compare_exchange_strong(before, hash)) return true;
    if (before == hash) break;
  }
  return false;
}

}  // namespace

Note overflow_warning(std::string_view topic, std::uint64_t dropped) {
  return {LogCode::warning("event.buffer_overflow"),
          "the registration at " + std::string(topic) + " has lost " + std::to_string(dropped) +
              (dropped == 1 ? " event" : " events") +
              " so far, because events arrive faster than the program handles them; further drops "
              "are only counted; to lose none, use durable events, and to drop without this "
              "warning, set the option `queue` or `overflow`"};
}

std::optional<Note> selector_warning(std::string_view where, selector::Subject subject) {
  const auto mistake = selector::find_mistake(where, subject);
  if (!mistake || !is_new_mistake(*mistake)) return {};
  return Note{LogCode::warning("selector.never_true"),
              "the selector " + shown(where) + " " + *mistake};
}

}  // namespace headrace::runtime
