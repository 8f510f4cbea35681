#include "core/selector/mistakes.h"

#include <algorithm>

#include "core/selector/parser.h"
#include "core/selector/selector.h"

namespace headrace::selector {
namespace {

enum class KnownType : std::uint8_t { kUnknown, kNumber, kString };

// The type that an operand has in every event.
KnownType known_type(const Program& program, Ref operand) {
  if (operand.on_stack()) return KnownType::kUnknown;
  if (operand.from == Ref::From::kConstant) {
    const Operand& constant = program.constants[operand.index];
    if (constant.is_text()) return KnownType::kString;
    return constant.is_number() ? KnownType::kNumber : KnownType::kUnknown;
  }
  const Slot::Field field = program.slots[operand.index].field;
  if (field == Slot::Field::kParameter) return KnownType::kUnknown;
  const bool is_number = field == Slot::Field::kTime || field == Slot::Field::kSize;
  return is_number ? KnownType::kNumber : KnownType::kString;
}

std::optional<std::string> mistake_in_comparison(const Program& program, const Step& step) {
  const KnownType left = known_type(program, step.first);
  const KnownType right = known_type(program, step.second);
  if (left != KnownType::kUnknown && right != KnownType::kUnknown && left != right) {
    return "compares a string with a number, which is never true; $time and $size are numbers, and "
           "$topic, $node, $id and headers are strings";
  }
  const bool orders =
      step.comparison != Comparison::kEqual && step.comparison != Comparison::kNotEqual;
  if (orders && (left == KnownType::kString || right == KnownType::kString)) {
    return "compares a string with < or >, which is never true, because only numbers have an "
           "order; write a number without quotes, a time as microseconds since 1970, or use LIKE";
  }
  return {};
}

}  // namespace

std::optional<std::string> find_mistake(std::string_view text, Subject subject) {
  // The parser takes only text that Selector::parse() has checked.
  if (const auto valid = Selector::parse(text); !valid || valid->selects_all()) return {};
  const auto program = Parser(text).run();
  if (!program) return {};
  const auto is_header = [](const Slot& slot) { return slot.field == Slot::Field::kHeader; };
  if (subject == Subject::kJobs && std::ranges::any_of(program->slots, is_header))
    return "names a header, but a selector sees no headers of jobs; use a parameter or a tag";
  for (const Step& step : program->steps) {
    if (step.op != Op::kCompare) continue;
    if (auto mistake = mistake_in_comparison(*program, step)) return mistake;
  }
  return {};
}

}  // namespace headrace::selector
