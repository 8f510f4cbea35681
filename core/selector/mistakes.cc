#include "core/selector/mistakes.h"

#include <algorithm>
#include <optional>
#include <string>

#include "core/base/utf8.h"
#include "core/selector/parser.h"
#include "core/selector/selector.h"

namespace headrace::selector {
namespace {

using Mistake = std::optional<std::string>;

// What is known of an operand for every event.
struct KnownOperand {
  enum class Type : std::uint8_t { kAny, kNumber, kString, kBoolean };
  Type type = Type::kAny;
  std::optional<Operand> value{};
  const Slot* slot = nullptr;

  bool is(Slot::Field field) const { return slot != nullptr && slot->field == field; }
};
using KnownType = KnownOperand::Type;

std::string name_of(KnownType type) {
  return type == KnownType::kNumber   ? "a number"
         : type == KnownType::kString ? "a string"
                                      : "a boolean";
}

// Whether the field can never have the value `text`.
Mistake impossible_value(const KnownOperand& field, std::string_view text) {
  constexpr std::size_t kIdDigits = 32;
  if ((field.is(Slot::Field::kId) || field.is(Slot::Field::kNode)) &&
      (text.size() != kIdDigits || text.find_first_not_of("0123456789abcdef") != text.npos)) {
    return "compares " + field.slot->name + " with " + shown(text) +
           ", which is never equal; give a whole ID of 32 hex digits in lower case";
  }
  const auto words = '.' + std::string(text) + '.';
  if (field.is(Slot::Field::kTopic) &&
      (words.find(".*.") != words.npos || words.find(".>.") != words.npos)) {
    return "compares $topic with " + shown(text) +
           ", which is never equal, because a topic has no wildcards; use LIKE with %";
  }
  return {};
}

Mistake mistake_of_field(Comparison how, const KnownOperand& field, const KnownOperand& other) {
  if (!other.value || orders(how)) return {};
  return other.value->is_text() ? impossible_value(field, other.value->view()) : Mistake{};
}

// Whether `left` < `right`, or `left` <= `right`, needs a negative $size.
bool needs_negative_size(Comparison less, const KnownOperand& left, const KnownOperand& right) {
  return left.is(Slot::Field::kSize) && right.value &&
         compare(less, Operand::exact(std::int64_t{0}), *right.value) == Truth::kFalse;
}

Mistake mistake_in(Comparison how, const KnownOperand& left, const KnownOperand& right) {
  if (how == Comparison::kGreater) return mistake_in(Comparison::kLess, right, left);
  if (how == Comparison::kGreaterEqual) return mistake_in(Comparison::kLessEqual, right, left);
  if (left.type != KnownType::kAny && right.type != KnownType::kAny && left.type != right.type) {
    const auto [one, other] = std::minmax(left.type, right.type);
    return "compares " + name_of(one) + " with " + name_of(other) +
           ", which is never true; $time (microseconds since 1970) and $size are numbers, and "
           "$topic, $node, $id and headers are strings";
  }
  if (orders(how) && (left.type == KnownType::kBoolean || right.type == KnownType::kBoolean))
    return "compares a boolean with < or >, which is never true; use = or <>";
  if (left.value && right.value && compare(how, *left.value, *right.value) != Truth::kTrue) {
    return "compares two constants, and the comparison is never true; write a parameter's name "
           "without quotes, and FALSE to select nothing";
  }
  if (how == Comparison::kLess && left.slot != nullptr && left.slot == right.slot)
    return "compares " + left.slot->name + " with itself, which is never true; correct one side";
  if (orders(how) && needs_negative_size(how, left, right))
    return "asks for a negative $size, which is never true; correct the number";
  const auto mistake = mistake_of_field(how, left, right);
  return mistake ? mistake : mistake_of_field(how, right, left);
}

// Runs a program over what is known in advance. It takes both sides of each AND and OR.
class MistakeFinder final {
 public:
  explicit MistakeFinder(const Program& program) : program_(program) {}

  Mistake run() {
    for (const Step& step : program_.steps) {
      if (step.op == Op::kSkipIfFalse || step.op == Op::kSkipIfTrue) continue;
      KnownOperand result{KnownType::kBoolean};
      if (auto mistake = perform(step, result)) return mistake;
      stack_.push_back(result);
    }
    return {};
  }

 private:
  KnownOperand take(Ref ref) {
    if (ref.on_stack()) {
      const KnownOperand top = stack_.back();
      stack_.pop_back();
      return top;
    }
    if (ref.from == Ref::From::kConstant) {
      const Operand& value = program_.constants[ref.index];
      return {value.is_text()     ? KnownType::kString
              : value.is_number() ? KnownType::kNumber
                                  : KnownType::kBoolean,
              value};
    }
    const Slot& slot = program_.slots[ref.index];
    const bool is_number = slot.field == Slot::Field::kTime || slot.field == Slot::Field::kSize;
    return {slot.field == Slot::Field::kParameter ? KnownType::kAny
            : is_number                           ? KnownType::kNumber
                                                  : KnownType::kString,
            std::nullopt, &slot};
  }

  Mistake perform(const Step& step, KnownOperand& result) {
    switch (step.op) {
      case Op::kCompare: {
        const auto right = take(step.second);
        return mistake_in(step.comparison, take(step.first), right);
      }
      case Op::kBetween: return check_range(step);
      case Op::kIn: return check_list(take(step.first), program_.lists[step.extra]);
      case Op::kCalculate: return check_arithmetic(step, result);
      case Op::kPlus:
      case Op::kMinus: {
        result = {KnownType::kNumber, take(step.first).value};
        if (result.value && step.op == Op::kMinus) result.value = negate(*result.value);
        return {};
      }
      case Op::kAnd:
      case Op::kOr: take(step.second); break;
      default: break;
    }
    take(step.first);
    return {};
  }

  Mistake check_range(const Step& step) {
    const auto high = take(step.third);
    const auto low = take(step.second);
    const auto value = take(step.first);
    if (low.value && high.value &&
        compare(Comparison::kGreater, *low.value, *high.value) == Truth::kTrue)
      return "has a BETWEEN with the higher bound first, which is never true; swap the bounds";
    auto mistake = mistake_in(Comparison::kLessEqual, low, high);
    if (!mistake) mistake = mistake_in(Comparison::kLessEqual, low, value);
    return mistake ? mistake : mistake_in(Comparison::kLessEqual, value, high);
  }

  static Mistake check_list(const KnownOperand& field, const std::vector<std::string>& list) {
    for (const auto& text : list) {
      if (auto mistake = impossible_value(field, text)) return mistake;
    }
    return {};
  }

  Mistake check_arithmetic(const Step& step, KnownOperand& result) {
    const auto right = take(step.second);
    const auto left = take(step.first);
    result = {KnownType::kNumber};
    if (!right.value) return {};
    // With 0 for an unknown left side, only a division by zero fails.
    const auto value = calculate(
        step.arithmetic, left.value.value_or(Operand::exact(std::int64_t{0})), *right.value);
    if (left.value) result.value = value;
    if (!value.is_null() || (!left.value && step.arithmetic != Arithmetic::kDivide)) return {};
    return "divides by zero or overflows, so its comparison is never true; correct the numbers";
  }

  const Program& program_;
  std::vector<KnownOperand> stack_;
};

Mistake missing_field(const Program& program, Subject subject) {
  for (const Slot& slot : program.slots) {
    if (subject == Subject::kJobs && slot.field == Slot::Field::kHeader)
      return "names a header, but a selector sees no headers of jobs; use a parameter or a tag";
    if (subject == Subject::kNodes && slot.field != Slot::Field::kParameter)
      return "names " + slot.name + ", but a selector sees only the tags of a node; use a tag";
  }
  return {};
}

}  // namespace

Result<void> check_new(std::string_view text, Subject subject) {
  // The parser takes only text that Selector::parse() has checked.
  const auto valid = Selector::parse(text);
  if (!valid) return fail(valid.error());
  if (valid->selects_all()) return {};
  const Program program = Parser(text).run().value();
  auto mistake = missing_field(program, subject);
  if (!mistake) mistake = MistakeFinder(program).run();
  if (!mistake) return {};
  return fail(Code::kInvalid, "the selector " + shown(text) + " " + *mistake);
}

}  // namespace headrace::selector
