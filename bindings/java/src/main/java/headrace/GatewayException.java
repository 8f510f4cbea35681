package headrace;

import java.io.IOException;
import java.util.Map;

/** The gateway has answered with another status than 200. */
public final class GatewayException extends IOException {
  private static final long serialVersionUID = 1;
  private final int status;
  private final String code;
  private final long retryAfterMillis;

  private GatewayException(int status, Object code, Object message, String retryAfter) {
    super("status " + status + ": " + message);
    this.status = status;
    this.code = String.valueOf(code);
    retryAfterMillis = retryAfter.matches("\\d{1,9}") ? Long.parseLong(retryAfter) * 1000 : 0;
  }

  static GatewayException of(int status, String body, String retryAfter) {
    try {
      if (JsonReader.read(body).get("error") instanceof Map<?, ?> error) {
        return new GatewayException(status, error.get("code"), error.get("message"), retryAfter);
      }
    } catch (IOException notJson) {
      // A proxy answers with HTML.
    }
    return new GatewayException(status, "", String.format("%.300s", body), retryAfter);
  }

  public int status() {
    return status;
  }

  /** An error code such as "Invalid". The code is empty if a proxy has answered. */
  public String code() {
    return code;
  }

  /** Whether a repeat of the request would get the same answer. */
  static boolean isRefusal(Throwable error) {
    return error instanceof GatewayException answer
        && answer.status < 500
        && answer.status != 408
        && answer.status != 429;
  }

  /** Excludes other refusals, because a proxy can answer 404 while its gateway restarts. */
  static boolean endsWorker(Throwable error) {
    return error instanceof GatewayException answer
        && (answer.status == 400 || answer.status == 401 || answer.status == 403);
  }

  /** The milliseconds that the gateway has asked to wait, or else the fallback. */
  static long retryAfter(Throwable error, long fallback) {
    return error instanceof GatewayException answer && answer.retryAfterMillis > 0
        ? answer.retryAfterMillis
        : fallback;
  }
}
