package headrace;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * A job to add, or a durable event of a Success. Each method changes this object and returns it.
 * An invalid value causes an IllegalArgumentException, here or when the job is sent.
 */
public final class NewJob {
  final Map<String, Object> fields = new LinkedHashMap<>();
  String idempotencyKey;
  boolean sendsKey = true;

  public NewJob(String topic) {
    fields.put("topic", topic);
  }

  public NewJob params(Map<String, ?> params) {
    fields.put("params", Values.encode(params));
    return this;
  }

  public NewJob payload(byte[] payload) {
    fields.put("payload_base64", Values.base64(payload));
    return this;
  }

  /**
   * Sets any job option by its name at the gateway, such as "max_attempts". A Duration and an
   * Instant are valid values.
   */
  public NewJob option(String name, Object value) {
    if (value instanceof Duration duration) value = seconds(duration);
    if (value instanceof NewJob job) value = job.fields; // The option on_error of a workflow.
    String time = Values.timeText(value);
    fields.put(name, time == null ? value : time);
    return this;
  }

  /** Makes a later add of the same job safe. The default is a random key for each add. */
  public NewJob idempotencyKey(String key) {
    if (!key.matches("[ -~]+")) {
      throw new IllegalArgumentException(
          "invalid idempotency key '" + key + "': use printable ASCII");
    }
    idempotencyKey = key;
    sendsKey = true;
    return this;
  }

  /**
   * Sends no key, so the gateway can use another store. The request is then repeated only if the
   * add has certainly not happened. Any doubt gives an OutcomeUnknownException.
   */
  public NewJob noIdempotencyKey() {
    sendsKey = false;
    return this;
  }

  static double seconds(Duration duration) {
    return duration.getSeconds() + duration.getNano() / 1e9;
  }
}
