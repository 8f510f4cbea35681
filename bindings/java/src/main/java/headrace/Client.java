package headrace;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.ConnectException;
import java.net.URLEncoder;
import java.net.http.HttpConnectTimeoutException;
import java.time.Duration;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Adds jobs and waits for their results. Any number of threads can share a client. */
public final class Client {
  final Http http;

  /** If `existed` is true, another job holds the unique key, and `id` names that job. */
  public record AddedJob(String id, boolean existed) {}

  /** The token is the secret from `headrace gateway token`. The constructor does not connect. */
  public Client(String url, String token) {
    http = new Http(url, token);
  }

  /** Adds (enqueues) a job, with a timeout of 60 s. */
  public AddedJob add(NewJob job) throws GatewayException, TimeoutException, InterruptedException {
    return add(job, Duration.ofMinutes(1));
  }

  /** Adds a job, and repeats the request after temporary failures until the timeout. */
  public AddedJob add(NewJob job, Duration timeout)
      throws GatewayException, TimeoutException, InterruptedException {
    String key = job.idempotencyKey == null ? UUID.randomUUID().toString() : job.idempotencyKey;
    if (!job.sendsKey) key = null;
    String body = JsonWriter.write(job.fields);
    var request = new Http.Request("/v1/jobs", body, key, Http.CALL_SILENCE, deadline(timeout));
    String late =
        key == null
            ? "the job was not added within %d ms"
            : "the add is not confirmed after %d ms, but may have happened; "
                + "repeat the add with the idempotency key '%s'";
    var added = repeat(request, late.formatted(millis(timeout), key));
    return new AddedJob((String) added.get("id"), Boolean.TRUE.equals(added.get("existed")));
  }

  /** Waits for a job's result. */
  public Object result(String id, Duration timeout)
      throws JobFailedException, GatewayException, TimeoutException, InterruptedException {
    // Many proxies end a request after 60 s.
    String path = "/v1/jobs/" + URLEncoder.encode(id, UTF_8) + "?keys=plain&wait=30";
    var request = new Http.Request(path, null, null, Http.CALL_SILENCE, deadline(timeout));
    Map<String, Object> job;
    do {
      job = repeat(request, "job " + id + " has not finished within " + millis(timeout) + " ms");
    } while (job.get("finished") == null);
    String state = (String) job.get("state");
    if (!state.equals("SUCCEEDED")) throw new JobFailedException(id, state, job.get("error"));
    return Values.decodeResult(job.get("result"));
  }

  /** Limits a duration, so that a sum of times cannot overflow. */
  static long millis(Duration duration) {
    return Math.min(TimeUnit.MILLISECONDS.convert(duration), Long.MAX_VALUE / 2);
  }

  private static long deadline(Duration timeout) {
    return Http.now() + millis(timeout);
  }

  /** Throws unless an add without an idempotency key may be repeated after this error. */
  private static void requireSafeRepeat(IOException error)
      throws GatewayException, OutcomeUnknownException {
    if (error instanceof ConnectException || error instanceof HttpConnectTimeoutException) return;
    if (error instanceof GatewayException answer) {
      if (answer.status() == 429 || answer.status() == 503) return;
      if (answer.status() < 500) throw answer;
    }
    throw new OutcomeUnknownException(error);
  }

  /** Makes a request until the gateway answers or refuses. `late` describes a timeout. */
  private Map<String, Object> repeat(Http.Request request, String late)
      throws GatewayException, TimeoutException, InterruptedException {
    String cause = "";
    for (int tries = 0; Http.now() < request.deadline(); tries++) {
      try {
        return http.call(request);
      } catch (IOException error) {
        if (request.body() != null && request.idempotencyKey() == null) requireSafeRepeat(error);
        if (GatewayException.isRefusal(error)) throw (GatewayException) error;
        long left = request.deadline() - Http.now();
        if (left <= 1) break;
        cause = " (last error: " + Http.describe(error) + ")";
        Thread.sleep(Math.min(Http.pauseAfter(error, tries), left));
      }
    }
    throw new TimeoutException(late + cause);
  }
}
