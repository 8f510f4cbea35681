import static java.util.stream.Collectors.joining;

import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Java's standard library has no JSON. Use your own library instead: this one expects valid input. */
class Json {
  private final String text;
  private int at;

  private Json(String text) {
    this.text = text;
  }

  static Map<?, ?> read(String object) {
    return (Map<?, ?>) new Json(object).value();
  }

  static String write(Object value) {
    if (value == null || value instanceof Number || value instanceof Boolean) return "" + value;
    if (value instanceof List<?> list) {
      return list.stream().map(Json::write).collect(joining(",", "[", "]"));
    }
    if (value instanceof Map<?, ?> map) {
      var members = map.keySet().stream().map(key -> write(key) + ":" + write(map.get(key)));
      return members.collect(joining(",", "{", "}"));
    }
    var out = new StringBuilder("\"");
    for (char c : value.toString().toCharArray()) {
      if (c < ' ' || c == '"' || c == '\\') out.append("\\u%04x".formatted((int) c));
      else out.append(c);
    }
    return out.append('"').toString();
  }

  private boolean take(String token) {
    while (" \t\r\n,:".indexOf(text.charAt(at)) >= 0) at++;
    boolean found = text.startsWith(token, at);
    if (found) at += token.length();
    return found;
  }

  private Object value() {
    if (take("null")) return null;
    if (take("true")) return true;
    if (take("false")) return false;
    if (take("\"")) return string();
    if (take("[")) {
      var list = new ArrayList<>();
      while (!take("]")) list.add(value());
      return list;
    }
    if (take("{")) {
      var map = new LinkedHashMap<>();
      while (!take("}")) map.put(value(), value());
      return map;
    }
    int start = at;
    while ("+-.eE0123456789".indexOf(text.charAt(at)) >= 0) at++;
    return new BigDecimal(text.substring(start, at));
  }

  private String string() {
    var out = new StringBuilder();
    for (char c = text.charAt(at++); c != '"'; c = text.charAt(at++)) {
      if (c != '\\') {
        out.append(c);
      } else if (text.charAt(at) == 'u') {
        out.append((char) Integer.parseInt(text, at + 1, at + 5, 16));
        at += 5;
      } else {
        out.append("\"\\/\b\f\n\r\t".charAt("\"\\/bfnrt".indexOf(text.charAt(at++))));
      }
    }
    return out.toString();
  }
}
