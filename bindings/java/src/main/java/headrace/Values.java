package headrace;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.reflect.Array;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZonedDateTime;
import java.time.temporal.Temporal;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Converts between Java's values and the JSON of docs/reference/gateway.md#values. */
final class Values {
  // The gateway's limit is lower. This limit ends a circular reference.
  private static final int MAX_DEPTH = 200;
  private static final int MAX_TEXT = 16_000;

  private Values() {}

  /** Returns a tree for JsonWriter, or throws an IllegalArgumentException. */
  static Object encode(Object value) {
    return encode(value, 0);
  }

  private static Object encode(Object value, int depth) {
    if (depth > MAX_DEPTH) {
      throw new IllegalArgumentException("cannot encode a circular or too deeply nested value");
    }
    if (value instanceof Number number) return encodeNumber(Numbers.exact(number));
    if (value instanceof byte[] bytes) return Map.of("$bytes", base64(bytes));
    if (value instanceof Extension extension) {
      return Map.of("$ext", extension.type(), "$bytes", base64(extension.data()));
    }
    if (timeText(value) != null) return Map.of("$time", timeText(value));
    if (value instanceof Map<?, ?> map) {
      var object = new LinkedHashMap<String, Object>();
      for (var entry : map.entrySet()) {
        String key = String.valueOf(entry.getKey());
        object.put(key.startsWith("$") ? "$" + key : key, encode(entry.getValue(), depth + 1));
      }
      return object;
    }
    Object array = value instanceof Collection<?> items ? items.toArray() : value;
    if (array == null || !array.getClass().isArray()) return value;
    var list = new ArrayList<Object>();
    for (int index = 0; index < Array.getLength(array); index++) {
      list.add(encode(Array.get(array, index), depth + 1));
    }
    return list;
  }

  private static Object encodeNumber(Number number) {
    double real = number.doubleValue();
    if (Double.isFinite(real)) return number;
    return Map.of("$float", Double.isNaN(real) ? "nan" : real > 0 ? "inf" : "-inf");
  }

  /** Returns null if the value is not a time. */
  static String timeText(Object value) {
    boolean isTime =
        value instanceof Instant
            || value instanceof OffsetDateTime
            || value instanceof ZonedDateTime;
    return isTime ? Instant.from((Temporal) value).toString() : null;
  }

  static String base64(byte[] bytes) {
    return Base64.getEncoder().encodeToString(bytes);
  }

  /** Makes any value a text that the gateway accepts as an error or a log line. */
  static String printable(Object value) {
    String text = String.valueOf(value);
    return new String(text.substring(0, Math.min(text.length(), MAX_TEXT)).getBytes(UTF_8), UTF_8);
  }

  /** Converts a result from JsonReader, without the metadata of Python's models. */
  static Object decodeResult(Object json) {
    return decode(json, "$corrections");
  }

  /** Converts an object from JsonReader. The key `without` is left out at any depth. */
  static Map<String, Object> decodeMap(Map<?, ?> json, String without) {
    var values = new LinkedHashMap<String, Object>();
    for (var entry : json.entrySet()) {
      String key = (String) entry.getKey();
      if (key.equals(without)) continue;
      values.put(key.startsWith("$$") ? key.substring(1) : key, decode(entry.getValue(), without));
    }
    return values;
  }

  private static Object decode(Object json, String without) {
    if (json instanceof List<?> list) {
      var items = new ArrayList<Object>(list.size());
      for (Object item : list) items.add(decode(item, without));
      return items;
    }
    if (!(json instanceof Map<?, ?> map)) return json;
    if (map.size() == 1 && map.get("$time") instanceof String time) return Instant.parse(time);
    if (map.size() == 1 && map.get("$float") instanceof String name) {
      return Double.valueOf(name.replace("nan", "NaN").replace("inf", "Infinity"));
    }
    if (map.get("$bytes") instanceof String text) {
      if (map.size() == 1) return Base64.getDecoder().decode(text);
      if (map.size() == 2 && map.get("$ext") instanceof Long type) {
        return new Extension(type.byteValue(), Base64.getDecoder().decode(text));
      }
    }
    return decodeMap(map, without);
  }
}
