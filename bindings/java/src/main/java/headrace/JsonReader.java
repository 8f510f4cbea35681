package headrace;

import java.io.IOException;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Parses plain JSON. An integer becomes a Long or a BigInteger, and another number a Double. */
final class JsonReader {
  private static final int MAX_DEPTH = 500;
  private final String text;
  private int at;

  private JsonReader(String text) {
    this.text = text;
  }

  /** Parses an object. */
  static Map<String, Object> read(String text) throws IOException {
    try {
      return new JsonReader(text).readObject(0);
    } catch (IllegalArgumentException | IndexOutOfBoundsException error) {
      throw new IOException(String.format("the answer is not JSON: %.100s", text), error);
    }
  }

  private char peek() {
    while (text.charAt(at) <= ' ') at++;
    return text.charAt(at);
  }

  private boolean skip(char wanted) {
    if (peek() != wanted) return false;
    at++;
    return true;
  }

  private void expect(char wanted) {
    if (!skip(wanted)) throw new IllegalArgumentException("expected " + wanted + " at " + at);
  }

  private Object readValue(int depth) {
    if (depth > MAX_DEPTH) throw new IllegalArgumentException("too deeply nested at " + at);
    return switch (peek()) {
      case '{' -> readObject(depth);
      case '[' -> readList(depth);
      case '"' -> readString();
      default -> readWord();
    };
  }

  private Map<String, Object> readObject(int depth) {
    var object = new LinkedHashMap<String, Object>();
    expect('{');
    while (!skip('}')) {
      if (!object.isEmpty()) expect(',');
      String key = readString();
      expect(':');
      object.put(key, readValue(depth + 1));
    }
    return object;
  }

  private List<Object> readList(int depth) {
    var list = new ArrayList<Object>();
    expect('[');
    while (!skip(']')) {
      if (!list.isEmpty()) expect(',');
      list.add(readValue(depth + 1));
    }
    return list;
  }

  private String readString() {
    var string = new StringBuilder();
    expect('"');
    for (char next; (next = text.charAt(at++)) != '"'; ) {
      if (next != '\\') {
        string.append(next);
      } else if ((next = text.charAt(at++)) == 'u') {
        string.append((char) Integer.parseInt(text, at, at + 4, 16));
        at += 4;
      } else {
        string.append("\"\\/\b\f\n\r\t".charAt("\"\\/bfnrt".indexOf(next)));
      }
    }
    return string.toString();
  }

  private Object readWord() {
    int start = at;
    while (",]} \t\r\n".indexOf(text.charAt(at)) < 0) at++;
    String word = text.substring(start, at);
    if (word.equals("null")) return null;
    if (word.equals("true") || word.equals("false")) return Boolean.valueOf(word);
    if (word.contains(".") || word.contains("e") || word.contains("E")) return Double.valueOf(word);
    var integer = new BigInteger(word);
    if (integer.bitLength() < Long.SIZE) return integer.longValue();
    return integer;
  }
}
