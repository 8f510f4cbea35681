import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicLong;

/** Runs jobs with Handler. The numbered duties are those of docs/reference/gateway.md#workers. */
class Worker {
  static final String GATEWAY = System.getenv().getOrDefault("GATEWAY", "http://127.0.0.1:8420");
  static final String AUTHORIZATION = "Bearer " + System.getenv("TOKEN");
  static final int PARALLEL = Integer.parseInt(System.getenv().getOrDefault("PARALLEL", "4"));
  // With HTTP/2 to a proxy, the heartbeats would share a connection with a large upload.
  static final HttpClient CLIENT =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  static final ScheduledExecutorService TIMER = Executors.newSingleThreadScheduledExecutor();
  static final ExecutorService THREADS = Executors.newCachedThreadPool();
  static final Map<Object, Run> RUNS = new ConcurrentHashMap<>(); // By delivery.
  static volatile Map<?, ?> times = Map.of("stop_after", 6); // The line "hello" has all times.
  static volatile boolean closing;

  static int millis(String name) {
    return (int) (((Number) times.get(name)).doubleValue() * 1000);
  }

  static long now() {
    return System.nanoTime() / 1_000_000;
  }

  static class Run extends Thread {
    final Map<?, ?> job;
    final Thread handler = new Thread(this::work);
    // When the last answered heartbeat was sent. A new run counts as expired.
    final AtomicLong confirmed = new AtomicLong(now() - millis("stop_after"));
    volatile boolean stopped;
    Map<String, Object> outcome;

    Run(Map<?, ?> job) {
      this.job = job;
    }

    @Override
    public void run() {
      // Duty 1: no heartbeat waits for the job, for the outcome or for another heartbeat.
      long period = millis("report_every") / 2;
      Runnable beat = () -> THREADS.execute(this::heartbeat);
      var heartbeats = TIMER.scheduleWithFixedDelay(beat, period, period, MILLISECONDS);
      try {
        // The job's line may be old, and another worker may have the job by now. So ask first.
        heartbeat();
        watchDeadline();
        handler.start();
        handler.join();
        if (stopped) outcome = Map.of("outcome", "handed_back");
        finish();
      } catch (InterruptedException error) {
        stopWork();
      } finally {
        heartbeats.cancel(false);
        RUNS.remove(job.get("delivery"));
      }
    }

    void work() {
      if (stopped) return;
      try {
        outcome = new HashMap<>(Map.of("outcome", "succeeded"));
        outcome.put("result", Handler.handle(job));
      } catch (Throwable error) {
        outcome = Map.of("outcome", "failed", "error", error.toString());
      }
    }

    void stopWork() {
      stopped = true;
      handler.interrupt();
    }

    void heartbeat() {
      long sent = now();
      try {
        var answer = report(Map.of());
        var none = List.of();
        if (!none.equals(answer.get("stop")) || !none.equals(answer.get("unknown"))) {
          stopWork(); // Duty 2.
        }
        confirmed.accumulateAndGet(sent, Math::max);
      } catch (IOException | InterruptedException error) {
        System.err.println("no heartbeat: " + error);
      }
    }

    /** Duty 3. */
    void watchDeadline() {
      long left = confirmed.get() + millis("stop_after") - now();
      if (left > 0) TIMER.schedule(this::watchDeadline, left, MILLISECONDS);
      else stopWork();
    }

    /** Repeating an outcome is safe. Without an outcome, the gateway requeues the job. */
    void finish() throws InterruptedException {
      for (int tries = 0; tries < 60; tries++) {
        try {
          report(outcome);
          return;
        } catch (Refused error) {
          String message = "the outcome was refused: " + error.getMessage();
          outcome = Map.of("outcome", "cancelled", "error", message);
        } catch (IOException error) {
          System.err.println("cannot report the outcome: " + error);
        }
        if (now() - confirmed.get() > millis("lost_after")) return;
        Thread.sleep(1000);
      }
    }

    Map<?, ?> report(Map<String, Object> fields) throws IOException, InterruptedException {
      var report = new HashMap<>(fields);
      report.put("delivery", job.get("delivery"));
      String body = Json.write(Map.of("reports", List.of(report)));
      long timeout = millis("stop_after") + body.length() / 10; // Allows for a slow link.
      var request =
          HttpRequest.newBuilder(URI.create(GATEWAY + "/v1/work/reports"))
              .header("Authorization", AUTHORIZATION)
              .timeout(Duration.ofMillis(timeout))
              .POST(BodyPublishers.ofString(body));
      var response = CLIENT.send(request.build(), BodyHandlers.ofString());
      int status = response.statusCode();
      if (status == 200) return Json.read(response.body());
      String message = "status " + status + ": " + response.body();
      throw status == 400 || status == 413 ? new Refused(message) : new IOException(message);
    }
  }

  static class Refused extends IOException {
    Refused(String message) {
      super(message);
    }
  }

  static void receive(Map<?, ?> line) {
    switch ((String) line.get("type")) {
      case "hello" -> {
        times = line;
        System.out.println("waiting for jobs");
      }
      case "job" -> RUNS.computeIfAbsent(line.get("delivery"), key -> new Run(line)).start();
      case "stop" -> {
        Run run = RUNS.get(line.get("delivery"));
        if (run != null) run.stopWork(); // Duty 2.
      }
      default -> {}
    }
  }

  /** Unlike HttpClient, HttpURLConnection has a timeout for a silent stream. */
  static String readStream() throws IOException {
    var stream = (HttpURLConnection) URI.create(GATEWAY + "/v1/work").toURL().openConnection();
    stream.setConnectTimeout(millis("stop_after"));
    stream.setReadTimeout(millis("stop_after"));
    stream.setRequestProperty("Authorization", AUTHORIZATION);
    stream.setDoOutput(true);
    try {
      String body = Json.write(Map.of("topics", Handler.TOPICS, "parallel", PARALLEL));
      stream.getOutputStream().write(body.getBytes(UTF_8));
      var lines = new BufferedReader(new InputStreamReader(stream.getInputStream(), UTF_8));
      while (!closing || lines.ready()) { // A ping ends each wait after 2 s.
        String line = lines.readLine();
        if (line == null) return "the gateway has closed it";
        receive(Json.read(line));
      }
      return "the worker is shutting down";
    } catch (IOException | RuntimeException error) {
      return error.toString();
    } finally {
      stream.disconnect();
    }
  }

  public static void main(String[] args) throws Exception {
    var ended = new CompletableFuture<Void>();
    Runnable shutDown =
        () -> {
          closing = true;
          ended.join();
        };
    Runtime.getRuntime().addShutdownHook(new Thread(shutDown));
    try {
      while (!closing) {
        System.err.println("the stream has ended: " + readStream());
        // A new stream has slots of its own, so the runs of the old stream must end first.
        for (Run run : RUNS.values()) run.join();
        if (!closing) Thread.sleep(1000);
      }
    } finally {
      ended.complete(null);
    }
  }
}
