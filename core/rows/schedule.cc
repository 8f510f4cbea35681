#include "headrace/schedule.h"

#include <array>

#include "core/base/utf8.h"
#include "core/base/words.h"

namespace headrace {
namespace {

constexpr std::array<std::string_view, 3> kCatchUps{"none", "one", "all"};
constexpr std::array<std::string_view, 4> kOverlaps{"skip", "queue", "allow", "cancel"};
constexpr std::array<std::string_view, 5> kScheduleStates{"active", "suspended", "finished",
                                                          "waiting", "removed"};
constexpr std::array<std::string_view, 3> kDeclarers{"person", "program", "file"};

std::string_view word_of(const auto& words, auto value) {
  const auto number = static_cast<std::size_t>(value);
  return number < words.size() ? words[number] : "unknown";
}

template <typename Rule>
Result<Rule> rule_of(const auto& words, std::string_view text, const char* what, const char* hint) {
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (words[i] == plain_name(text)) return static_cast<Rule>(i);
  }
  return fail(Code::kInvalid, what + shown(text) + hint);
}

}  // namespace

std::string_view to_string(CatchUp rule) { return word_of(kCatchUps, rule); }
std::string_view to_string(Overlap rule) { return word_of(kOverlaps, rule); }
std::string_view to_string(ScheduleState state) { return word_of(kScheduleStates, state); }
std::string_view to_string(DeclaredBy kind) { return word_of(kDeclarers, kind); }

Result<CatchUp> parse_catch_up(std::string_view text) {
  return rule_of<CatchUp>(kCatchUps, text, "catch_up ", ": give none, one or all");
}

Result<Overlap> parse_overlap(std::string_view text) {
  return rule_of<Overlap>(kOverlaps, text, "overlap ", ": give skip, queue, allow or cancel");
}

}  // namespace headrace
