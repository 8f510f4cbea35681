package headrace;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.time.Duration;
import java.util.Map;

/** Makes single requests to the gateway, from any thread. All times are milliseconds. */
final class Http {
  static final long CALL_SILENCE = 40_000; // The gateway answers 504 after 30 s.
  // Bytes per millisecond, which is about the gateway's own limit.
  private static final long SLOWEST_UPLOAD = 8;
  private static final long ORIGIN = System.nanoTime();

  private final String url;
  private final String authorization;
  // With HTTP/2 to a proxy, the heartbeats would share a connection with a large upload.
  // ResponseBody never blocks, so the client needs no pool, which saves several thread switches.
  private final HttpClient client =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).executor(Runnable::run).build();

  /**
   * A request with a body is a POST. The request and its response fail after `silence` without any
   * bytes, and at the latest at `deadline`, which is a value of now().
   */
  record Request(String path, String body, String idempotencyKey, long silence, long deadline) {
    Request(String path, String body, long silence) {
      this(path, body, null, silence, Long.MAX_VALUE);
    }
  }

  Http(String url, String token) {
    if (url == null || !url.matches("https?://.+") || URI.create(url).getHost() == null) {
      throw new IllegalArgumentException(
          "invalid URL '" + url + "': give the gateway's URL with http:// or https://");
    }
    if (token == null || !token.strip().matches("[!-~]+")) {
      throw new IllegalArgumentException(
          "invalid token: give the secret from 'headrace gateway token'");
    }
    this.url = url.replaceFirst("/+$", "");
    authorization = "Bearer " + token.strip();
  }

  static long now() {
    return (System.nanoTime() - ORIGIN) / 1_000_000;
  }

  /** The pause after a number of failed tries, counted from 0. */
  static long pauseAfter(IOException error, int tries) {
    return GatewayException.retryAfter(error, tries > 4 ? 1000 : 50 << tries);
  }

  /** Some exceptions of the HTTP client have no message. */
  static String describe(Exception error) {
    return error.getMessage() == null ? error.toString() : error.getMessage();
  }

  /** Returns the body of a response with the status 200. The caller closes the body. */
  ResponseBody open(Request request) throws IOException, InterruptedException {
    var outgoing = HttpRequest.newBuilder(URI.create(url + request.path));
    outgoing.header("Authorization", authorization);
    if (request.idempotencyKey != null) outgoing.header("Idempotency-Key", request.idempotencyKey);
    long timeout = request.silence;
    if (request.body != null) {
      byte[] bytes = request.body.getBytes(UTF_8);
      outgoing.POST(BodyPublishers.ofByteArray(bytes));
      timeout += bytes.length / SLOWEST_UPLOAD;
    }
    outgoing.timeout(Duration.ofMillis(Math.max(1, Math.min(timeout, request.deadline - now()))));
    var body = new ResponseBody(request.silence, request.deadline);
    var response = client.send(outgoing.build(), head -> body);
    if (response.statusCode() == 200) return body;
    try (body) {
      String retryAfter = response.headers().firstValue("Retry-After").orElse("");
      throw GatewayException.of(response.statusCode(), body.readAll(), retryAfter);
    }
  }

  Map<String, Object> call(Request request) throws IOException, InterruptedException {
    try (var body = open(request)) {
      return JsonReader.read(body.readAll());
    }
  }
}
