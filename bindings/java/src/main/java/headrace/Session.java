package headrace;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;

/** A running worker, which keeps a stream of jobs open, sends the heartbeats, and shuts down. */
final class Session {
  private static final long TICK = 200; // All times are milliseconds.
  private static final long CONNECT_EVERY = 1000;
  private static final long TIME_FOR_LAST_LINES = 250;
  private static final long TIME_TO_HAND_BACK = 10_000;

  final Http http;
  final Worker.Handler handler;
  final Consumer<String> log;
  final Semaphore slots;
  final Reporter reporter = new Reporter(this);
  final ExecutorService threads = Executors.newCachedThreadPool(Session::newThread);
  volatile long stopAfter = 6000; // The line "hello" replaces these three times.
  volatile long lostAfter = 9000;
  private volatile long reportEvery = 2000;
  volatile boolean isClosing;
  private final Worker worker;
  private final Map<Object, Run> runs = new ConcurrentHashMap<>(); // By delivery.
  private volatile Stream stream; // Null while no stream is open.
  private volatile long lastBytes;

  private record Stream(String name, ResponseBody body) {}

  private interface Task {
    void run() throws IOException, InterruptedException;
  }

  Session(Worker worker) {
    this.worker = worker;
    http = worker.client.http;
    handler = worker.handler;
    log = worker.log;
    slots = new Semaphore(worker.parallel, true);
  }

  private static Thread newThread(Runnable task) {
    var thread = new Thread(task, "headrace");
    thread.setDaemon(true);
    return thread;
  }

  void run(CompletableFuture<Void> closing) throws IOException, InterruptedException {
    try {
      start(this::keepTime);
      var reading = start(this::readStreams);
      try {
        Reporter.await(CompletableFuture.anyOf(closing, reading));
      } catch (IOException | InterruptedException error) {
        shutDown(0);
        throw error;
      }
      if (!shutDown(Client.millis(worker.grace))) {
        throw new IOException("the shutdown has left runs that did not end in time");
      }
    } finally {
      threads.shutdownNow();
    }
  }

  void withRun(Object delivery, Consumer<Run> action) {
    Run run = runs.get(delivery);
    if (run != null) action.accept(run);
  }

  private CompletableFuture<Void> start(Task task) {
    var done = new CompletableFuture<Void>();
    threads.execute(
        () -> {
          try {
            task.run();
            done.complete(null);
          } catch (Throwable error) {
            boolean isExpected = threads.isShutdown() || error instanceof GatewayException;
            if (!isExpected) log.accept("a thread of the worker has failed: " + error);
            done.completeExceptionally(error);
          }
        });
    return done;
  }

  /** Returns whether all runs have ended. */
  private boolean shutDown(long grace) throws InterruptedException {
    long deadline = Http.now() + grace;
    isClosing = true;
    heartbeat();
    log.accept("shutting down with " + runs.size() + " running jobs");
    lastBytes = Http.now();
    // The line of a job may still be on its way, and that job must be requeued.
    while (!runs.isEmpty() || Http.now() - lastBytes < TIME_FOR_LAST_LINES) {
      if (Http.now() > deadline + TIME_TO_HAND_BACK) return false;
      if (Http.now() >= deadline) runs.values().forEach(run -> run.stop("closing"));
      Thread.sleep(20);
    }
    return true;
  }

  private List<Run> knownRuns() {
    return runs.values().stream().filter(run -> !run.isUnknown).toList();
  }

  private void keepTime() throws InterruptedException {
    for (long lastHeartbeat = Http.now(); ; Thread.sleep(TICK)) {
      runs.values().forEach(run -> run.checkDeadline(TICK));
      if (Http.now() - lastHeartbeat < reportEvery / 2 - TICK / 2) continue;
      lastHeartbeat = Http.now();
      start(this::heartbeat);
      runs.values().stream().filter(Run::hasNotes).forEach(run -> start(run::sendNotes));
    }
  }

  private void heartbeat() throws InterruptedException {
    List<Run> known = knownRuns();
    Stream open = stream;
    if (known.isEmpty() && open == null) return;
    try {
      var answer = reporter.heartbeat(known, open == null ? null : open.name, !isClosing);
      if (open != null && Boolean.TRUE.equals(answer.get("stream_closed"))) open.body.close();
    } catch (IOException error) {
      log.accept("a heartbeat has failed: " + Http.describe(error));
    }
  }

  /** Returns at the shutdown, and throws if the gateway refuses the worker. */
  private void readStreams() throws IOException, InterruptedException {
    while (!isClosing) {
      long began = Http.now();
      IOException end;
      try {
        readStream();
        end = new IOException("the gateway has closed it");
      } catch (IOException error) {
        end = error;
      }
      if (isClosing) return;
      if (GatewayException.endsWorker(end)) throw end;
      log.accept("the stream has ended: " + Http.describe(end));
      long pause = Math.max(0, began + CONNECT_EVERY - Http.now());
      Thread.sleep(GatewayException.retryAfter(end, pause));
    }
  }

  private void readStream() throws IOException, InterruptedException {
    var options =
        Map.of(
            "topics", worker.topics,
            "parallel", worker.parallel,
            "label", worker.label,
            "heartbeats", true,
            "soft_time_limit", true,
            "take_over", knownRuns().stream().map(run -> run.delivery).toList());
    var request = new Http.Request("/v1/work?keys=plain", JsonWriter.write(options), stopAfter);
    try (var body = http.open(request)) {
      var line = new ByteArrayOutputStream();
      for (byte[] bytes; (bytes = body.read()) != null; ) {
        lastBytes = Http.now();
        int start = 0;
        for (int at = 0; at < bytes.length; at++) {
          if (bytes[at] != '\n') continue;
          line.write(bytes, start, at - start);
          receive(JsonReader.read(line.toString(UTF_8)), body);
          line = new ByteArrayOutputStream();
          start = at + 1;
        }
        line.write(bytes, start, bytes.length - start);
      }
    } finally {
      stream = null;
    }
  }

  private void receive(Map<String, Object> line, ResponseBody body) {
    switch (String.valueOf(line.get("type"))) {
      case "hello" -> {
        reportEvery = millis(line.get("report_every"));
        stopAfter = millis(line.get("stop_after"));
        lostAfter = millis(line.get("lost_after"));
        stream = new Stream((String) line.get("stream"), body);
        if (isClosing) start(this::heartbeat);
        else worker.onConnect.run();
      }
      case "job" -> {
        var run = new Run(this, line);
        runs.put(run.delivery, run);
        start(run::execute).whenComplete((none, error) -> runs.remove(run.delivery));
      }
      case "stop" -> withRun(line.get("delivery"), run -> run.stop(line.get("reason")));
      case "soft_time_limit" -> withRun(line.get("delivery"), run -> run.isLate = true);
      default -> {}
    }
  }

  private static long millis(Object seconds) {
    return (long) (((Number) seconds).doubleValue() * 1000);
  }
}
