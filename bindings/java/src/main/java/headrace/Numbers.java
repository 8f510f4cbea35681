package headrace;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.math.MathContext;
import java.math.RoundingMode;

/** Headrace stores only 64-bit integers and doubles. This class prevents silent rounding. */
final class Numbers {
  private static final BigDecimal LEAST = BigDecimal.valueOf(Long.MIN_VALUE);
  private static final BigDecimal LIMIT = new BigDecimal(BigInteger.ONE.shiftLeft(64));

  private Numbers() {}

  /** Returns an equal number that arrives unchanged, or throws an IllegalArgumentException. */
  static Number exact(Number number) {
    if (number instanceof Long || number instanceof Integer) return number;
    if (number instanceof Double || number instanceof Float) return number;
    String text = number.toString(); // For an unknown class, doubleValue() may already round.
    if (text.matches("NaN|-?Infinity")) return Double.valueOf(text);
    BigDecimal decimal;
    try {
      decimal = new BigDecimal(text);
    } catch (NumberFormatException notDecimal) {
      throw refusal(text, "the " + number.getClass() + " does not print a decimal number");
    }
    boolean isInteger =
        decimal.compareTo(LEAST) >= 0
            && decimal.compareTo(LIMIT) < 0
            && decimal.stripTrailingZeros().scale() <= 0;
    if (isInteger && decimal.scale() <= 0) return decimal.toBigInteger();
    if (number instanceof BigInteger) throw refusal(text, "the limit is 64 bits");
    double real = Double.parseDouble(text);
    if (Double.isFinite(real) && shortest(real).compareTo(decimal) == 0) return real;
    if (isInteger) return decimal.toBigInteger();
    throw refusal(text, "a 64-bit float would change the number");
  }

  /** Before Java 19, Double.toString() prints too many digits for some numbers, such as 2e23. */
  private static BigDecimal shortest(double real) {
    for (int digits = 1; ; digits++) {
      var rounded = new BigDecimal(real, new MathContext(digits, RoundingMode.HALF_EVEN));
      if (Double.parseDouble(rounded.toString()) == real) return rounded;
    }
  }

  private static IllegalArgumentException refusal(String number, String why) {
    return new IllegalArgumentException(
        "cannot encode " + number + ": " + why + "; send a string instead");
  }
}
