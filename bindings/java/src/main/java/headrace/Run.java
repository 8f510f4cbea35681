package headrace;

import java.io.IOException;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/**
 * One delivery, from its line to the answer to its outcome. The numbered duties are those of
 * docs/reference/gateway.md#workers.
 */
final class Run {
  private static final int MAX_TRIES = 60;
  private static final int MAX_LOG_LINES = 1000; // Between two reports. Older lines are dropped.
  private static final long CHECKPOINT_TIMEOUT = 30_000;
  private static final long TIME_TO_STOP = 3000;

  final String delivery;
  final String bareReport;
  /** When the last answered report was sent. Before the first answer, when the line arrived. */
  final AtomicLong confirmed = new AtomicLong(Http.now());

  volatile boolean isStopped;
  volatile boolean isLate;
  volatile boolean isUnknown;
  private final Session session;
  private final Map<String, Object> line;
  private final Object order = new Object(); // Keeps notes, checkpoints and the outcome in order.

  // This object's monitor guards the fields below.
  private final ArrayDeque<String> logLines = new ArrayDeque<>();
  private Object progress;
  private Thread working;
  private boolean hasEnded;
  private long warnAt = Long.MAX_VALUE;

  private interface Call {
    Map<String, Object> make() throws IOException, InterruptedException;
  }

  Run(Session session, Map<String, Object> line) {
    this.session = session;
    this.line = line;
    delivery = (String) line.get("delivery");
    bareReport = text(Map.of());
  }

  void execute() throws InterruptedException {
    String outcome = null;
    try {
      report(bareReport, false); // The line may be old, and another worker may have the job by now.
      outcome = work();
    } catch (IOException error) {
      log("cannot start: " + Http.describe(error));
    }
    synchronized (this) {
      hasEnded = true;
      Thread.interrupted(); // No stop interrupts this thread from now on.
    }
    sendNotes();
    finish(outcome == null || isStopped ? text(Map.of("outcome", "handed_back")) : outcome);
  }

  /** Returns the handler's outcome, or null if the run may not start. */
  private String work() {
    synchronized (this) {
      if (isStopped) return null;
      working = Thread.currentThread();
    }
    try {
      // A run that the gateway has forgotten still has its slot here, so a job may have to wait.
      session.slots.acquire();
    } catch (InterruptedException stopped) {
      return null;
    }
    try {
      checkDeadline(0);
      if (isStopped || session.isClosing) return null;
      return outcomeOfResult(session.handler.handle(new Job(this, line)));
    } catch (Throwable error) {
      return text(Failure.report(error));
    } finally {
      session.slots.release();
    }
  }

  private String outcomeOfResult(Object result) {
    try {
      return text((result instanceof Success success ? success : new Success(result)).report());
    } catch (IllegalArgumentException error) {
      return endedAs("cancelled", "the result cannot be encoded: " + error.getMessage());
    }
  }

  private void finish(String outcome) throws InterruptedException {
    try {
      synchronized (order) {
        report(outcome, false);
      }
    } catch (IOException error) {
      boolean isRefused = GatewayException.isRefusal(error);
      String why = "the outcome was " + (isRefused ? "refused: " : "not delivered: ");
      why += Http.describe(error);
      log(why);
      try {
        if (!isLost()) report(endedAs(isRefused ? "cancelled" : "failed", why), false);
      } catch (IOException last) {
        log("cannot end the job: " + Http.describe(last));
      }
    }
  }

  /** Duty 2. */
  synchronized void stop(Object reason) {
    if (isStopped || hasEnded) return;
    isStopped = true;
    warnAt = Http.now() + TIME_TO_STOP;
    if (working != null) working.interrupt();
    log("stopping the run (" + reason + ")");
  }

  synchronized void forget(boolean isForeign) {
    if (isForeign && !isUnknown) {
      log(
          "the report was dropped, because another gateway process gave out the job; "
              + "unless the gateway has restarted, send all requests of a worker to one gateway");
    }
    isUnknown = true;
    stop("lost");
  }

  /** Duty 3. The margin is the time until the next check. */
  synchronized void checkDeadline(long margin) {
    if (Http.now() - confirmed.get() + margin >= session.stopAfter) stop("lost");
    if (hasEnded || Http.now() < warnAt) return;
    warnAt = Long.MAX_VALUE;
    log("the handler still runs 3s after its stop; return when the thread is interrupted");
  }

  synchronized void noteProgress(Object latest) {
    progress = latest;
  }

  synchronized void noteLog(String text) {
    logLines.add(text);
    if (logLines.size() > MAX_LOG_LINES) logLines.remove();
  }

  synchronized boolean hasNotes() {
    return progress != null || !logLines.isEmpty();
  }

  private synchronized String takeNotes() {
    var notes = new HashMap<String, Object>(Map.of("log", List.copyOf(logLines)));
    notes.put("progress", progress);
    logLines.clear();
    progress = null;
    return text(notes);
  }

  /** Sends the progress and the log lines, after the run's earlier reports. */
  void sendNotes() throws InterruptedException {
    synchronized (order) {
      try {
        if (hasNotes()) report(takeNotes(), false);
      } catch (IOException error) {
        log("cannot report progress and log lines: " + Http.describe(error));
      }
    }
  }

  void saveCheckpoint(Object values) throws IOException, InterruptedException {
    long deadline = Http.now() + CHECKPOINT_TIMEOUT;
    String keep = text(Map.of("keep", values));
    // Another thread sends the report, because a stop could not interrupt the wait for the lock.
    var answer = Reporter.await(session.threads.submit(() -> reportCheckpoint(keep)));
    while (Reporter.list(answer, "unconfirmed").contains(delivery)) {
      if (Http.now() > deadline) {
        throw new IOException("the store has not confirmed the checkpoint within 30s");
      }
      Thread.sleep(200);
      answer = report(bareReport, false);
    }
    if (isUnknown) throw new IOException("cannot save the checkpoint: the run has ended");
  }

  private Map<String, Object> reportCheckpoint(String keep)
      throws IOException, InterruptedException {
    synchronized (order) {
      return report(keep, true);
    }
  }

  Map<String, Object> readParts(Object from) throws IOException, InterruptedException {
    String path = "/v1/work/" + delivery + "/parts?keys=plain&from=" + from;
    return repeat(() -> session.http.call(new Http.Request(path, null, Http.CALL_SILENCE)));
  }

  /** Returns an empty answer if the gateway no longer knows the delivery. */
  private Map<String, Object> report(String text, boolean isCheckpoint)
      throws IOException, InterruptedException {
    return repeat(() -> isUnknown ? Map.of() : session.reporter.send(this, text, isCheckpoint));
  }

  private Map<String, Object> repeat(Call call) throws IOException, InterruptedException {
    for (int tries = 0; ; tries++) {
      try {
        return call.make();
      } catch (IOException error) {
        if (GatewayException.isRefusal(error) || tries == MAX_TRIES || isLost()) throw error;
        if (tries == 0) log("repeating a request: " + Http.describe(error));
        Thread.sleep(Http.pauseAfter(error, tries));
      }
    }
  }

  private boolean isLost() {
    return Http.now() - confirmed.get() > session.lostAfter;
  }

  private String endedAs(String outcome, String error) {
    return text(Map.of("outcome", outcome, "error", Values.printable(error)));
  }

  private String text(Map<String, ?> fields) {
    var report = new HashMap<String, Object>(fields);
    report.put("delivery", delivery);
    return JsonWriter.write(report);
  }

  private void log(String message) {
    session.log.accept("job " + line.get("id") + ": " + message);
  }
}
