package headrace;

import java.util.List;
import java.util.Map;

/** Writes plain JSON from maps, lists, strings, finite numbers, booleans and null. */
final class JsonWriter {
  private final StringBuilder text = new StringBuilder();

  private JsonWriter() {}

  /** Throws an IllegalArgumentException for any other value. */
  static String write(Object value) {
    var writer = new JsonWriter();
    writer.writeValue(value);
    return writer.text.toString();
  }

  private void writeValue(Object value) {
    String separator = "";
    if (value == null || value instanceof Boolean) {
      text.append(value);
    } else if (value instanceof Number number) {
      text.append(Numbers.exact(number));
    } else if (value instanceof String string) {
      writeString(string);
    } else if (value instanceof Map<?, ?> map) {
      text.append('{');
      for (var entry : map.entrySet()) {
        text.append(separator);
        writeString(String.valueOf(entry.getKey()));
        text.append(':');
        writeValue(entry.getValue());
        separator = ",";
      }
      text.append('}');
    } else if (value instanceof List<?> list) {
      text.append('[');
      for (Object item : list) {
        text.append(separator);
        writeValue(item);
        separator = ",";
      }
      text.append(']');
    } else {
      throw new IllegalArgumentException("cannot encode a value of the " + value.getClass());
    }
  }

  private void writeString(String string) {
    text.append('"');
    for (int at = 0, point; at < string.length(); at += Character.charCount(point)) {
      point = string.codePointAt(at);
      if (point >= Character.MIN_SURROGATE && point <= Character.MAX_SURROGATE) {
        throw new IllegalArgumentException(
            "cannot encode a string with a lone surrogate; send a byte[] instead");
      }
      if (point == '"' || point == '\\') text.append('\\');
      if (point >= ' ') text.appendCodePoint(point);
      else text.append(point < 16 ? "\\u000" : "\\u00").append(Integer.toHexString(point));
    }
    text.append('"');
  }
}
