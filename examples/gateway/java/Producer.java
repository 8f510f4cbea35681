import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.Map;

/** Adds a job and prints its result. Usage: java Producer KEY NUMBER */
class Producer {
  static final String GATEWAY = System.getenv().getOrDefault("GATEWAY", "http://127.0.0.1:8420");
  static final HttpClient CLIENT = HttpClient.newHttpClient();

  /** Repeats a request after a temporary failure. The Idempotency-Key makes that safe for an add. */
  static Map<?, ?> call(String path, HttpRequest.Builder request) throws Exception {
    request.uri(URI.create(GATEWAY + path)).timeout(Duration.ofMinutes(1));
    request.header("Authorization", "Bearer " + System.getenv("TOKEN"));
    for (int tries = 1; ; tries++) {
      try {
        var response = CLIENT.send(request.build(), BodyHandlers.ofString());
        int status = response.statusCode();
        if (status == 200) return Json.read(response.body());
        String message = "status " + status + ": " + response.body();
        if (status < 500 && status != 429) throw new IllegalArgumentException(message);
        throw new IOException(message);
      } catch (IOException error) {
        if (tries == 10) throw error;
      }
      Thread.sleep(1000);
    }
  }

  public static void main(String[] args) throws Exception {
    var params = Map.of("number", Long.parseLong(args[1]));
    String body = Json.write(Map.of("topic", "primes.factorize", "params", params));
    var add = HttpRequest.newBuilder().header("Idempotency-Key", args[0]);
    Map<?, ?> job = call("/v1/jobs", add.POST(BodyPublishers.ofString(body)));
    while (job.get("finished") == null) {
      job = call("/v1/jobs/" + job.get("id") + "?wait=30", HttpRequest.newBuilder());
    }
    if (!job.get("state").equals("SUCCEEDED")) {
      throw new IllegalStateException("the job is " + job.get("state") + ": " + job.get("error"));
    }
    System.out.println(job.get("id") + " " + Json.write(job.get("result")));
  }
}
