#include "core/selector/operand.h"

#include <charconv>
#include <cmath>
#include <compare>
#include <optional>

#include "core/selector/same_text.h"

namespace headrace::selector {
namespace {

using Kind = Operand::Kind;
__extension__ using Wide = __int128;  // holds every exact number, and all but the largest products

constexpr double kTwoTo63 = 9223372036854775808.0;
constexpr double kTwoTo64 = 18446744073709551616.0;

Wide wide(const Operand& exact) {
  return exact.kind == Kind::kInt ? Wide{exact.integer} : Wide{exact.large};
}

double to_double(const Operand& number) {
  switch (number.kind) {
    case Kind::kInt: return static_cast<double>(number.integer);
    case Kind::kUint: return static_cast<double>(number.large);
    default: return number.approximate;
  }
}

// Of two numbers with the same whole part: 0 against the other's fraction.
template <typename Integer>
std::partial_ordering order_in_range(Integer exact, double value) {
  const double whole = std::trunc(value);
  const auto other = static_cast<Integer>(whole);
  if (exact != other) return exact <=> other;
  return 0.0 <=> value - whole;
}

// `exact` against `value`, of which neither is rounded.
std::partial_ordering order_mixed(const Operand& exact, double value) {
  const bool small = exact.kind == Kind::kInt;  // else from 2^63 to 2^64
  if (std::isnan(value)) return std::partial_ordering::unordered;
  if (value >= (small ? kTwoTo63 : kTwoTo64)) return std::partial_ordering::less;
  if (value < (small ? -kTwoTo63 : 0.0)) return std::partial_ordering::greater;
  return small ? order_in_range(exact.integer, value) : order_in_range(exact.large, value);
}

std::partial_ordering order(const Operand& left, const Operand& right) {
  if (left.kind == Kind::kInt && right.kind == Kind::kInt) return left.integer <=> right.integer;
  if (left.kind == Kind::kDouble && right.kind == Kind::kDouble) {
    return left.approximate <=> right.approximate;
  }
  if (right.kind == Kind::kDouble) return order_mixed(left, right.approximate);
  if (left.kind == Kind::kDouble) return 0 <=> order_mixed(right, left.approximate);
  if (left.kind != right.kind) {  // the larger kind holds the larger numbers
    return left.kind == Kind::kInt ? std::partial_ordering::less : std::partial_ordering::greater;
  }
  return left.large <=> right.large;
}

bool holds(Comparison how, std::partial_ordering order) {
  switch (how) {
    case Comparison::kEqual: return order == 0;
    case Comparison::kNotEqual: return order != 0;
    case Comparison::kLess: return order < 0;
    case Comparison::kLessEqual: return order <= 0;
    case Comparison::kGreater: return order > 0;
    case Comparison::kGreaterEqual: return order >= 0;
  }
  return false;
}

// The value of a text such as "-9.50".
std::optional<double> decimal_in(std::string_view text) {
  if (text.find_first_not_of("-.0123456789") != std::string_view::npos) return {};
  double value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc{} && end == text.data() + text.size() ? std::optional(value)
                                                                  : std::nullopt;
}

// Python's Decimal is stored as a text, and "9.50" must come before "50".
std::partial_ordering order_of_texts(std::string_view left, std::string_view right) {
  const auto a = decimal_in(left), b = a ? decimal_in(right) : std::nullopt;
  if (!a || !b) return left <=> right;
  if (*a != *b || left.size() != right.size()) return *a <=> *b;
  return *a < 0 ? right <=> left : left <=> right;  // A double holds only 15 digits.
}

Operand narrow(Wide value) {
  if (value >= 0) {
    return value <= Wide{UINT64_MAX} ? Operand::exact(static_cast<std::uint64_t>(value))
                                     : Operand::null();
  }
  return value >= Wide{INT64_MIN} ? Operand::exact(static_cast<std::int64_t>(value))
                                  : Operand::null();
}

Operand finite(double value) {
  return std::isfinite(value) ? Operand::inexact(value) : Operand::null();
}

Operand calculate_exact(Arithmetic how, Wide left, Wide right) {
  Wide result = 0;
  switch (how) {
    case Arithmetic::kAdd: result = left + right; break;
    case Arithmetic::kSubtract: result = left - right; break;
    case Arithmetic::kMultiply:
      if (__builtin_mul_overflow(left, right, &result)) return Operand::null();
      break;
    case Arithmetic::kDivide:
      if (right == 0) return Operand::null();
      result = left / right;
      break;
  }
  return narrow(result);
}

Operand calculate_inexact(Arithmetic how, double left, double right) {
  switch (how) {
    case Arithmetic::kAdd: return finite(left + right);
    case Arithmetic::kSubtract: return finite(left - right);
    case Arithmetic::kMultiply: return finite(left * right);
    case Arithmetic::kDivide: return finite(left / right);  // by zero: infinite or none
  }
  return Operand::null();
}

}  // namespace

Truth compare(Comparison how, const Operand& left, const Operand& right) {
  if (left.is_null() || right.is_null()) return Truth::kUnknown;
  if (left.is_number() && right.is_number()) return to_truth(holds(how, order(left, right)));
  const bool are_texts = left.is_text() && right.is_text();
  if (orders(how)) {
    return are_texts ? to_truth(holds(how, order_of_texts(left.view(), right.view())))
                     : Truth::kUnknown;
  }
  const bool wants_equal = how == Comparison::kEqual;
  if (are_texts) return to_truth(same_text(left.view(), right.view()) == wants_equal);
  if (left.kind != Kind::kBool || right.kind != Kind::kBool) return Truth::kUnknown;
  return to_truth((left.boolean == right.boolean) == wants_equal);
}

Operand calculate(Arithmetic how, const Operand& left, const Operand& right) {
  if (!left.is_number() || !right.is_number()) return Operand::null();
  if (left.kind == Kind::kDouble || right.kind == Kind::kDouble) {
    return calculate_inexact(how, to_double(left), to_double(right));
  }
  return calculate_exact(how, wide(left), wide(right));
}

Operand negate(const Operand& operand) {
  if (operand.kind == Kind::kDouble) return Operand::inexact(-operand.approximate);
  if (!operand.is_number()) return Operand::null();
  return narrow(-wide(operand));
}

Operand as_number(const Operand& operand) {
  return operand.is_number() ? operand : Operand::null();
}

}  // namespace headrace::selector
