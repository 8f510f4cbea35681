package headrace;

import static java.util.stream.Collectors.joining;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;

/** Sends reports from any thread, and applies the gateway's answers to the runs. */
final class Reporter {
  private static final int LARGEST_IN_BATCH = 8192;
  private final Session session;
  private List<Report> waiting = new ArrayList<>(); // Guarded by this, like isSending.
  private boolean isSending;

  private record Report(Run run, String text, CompletableFuture<Map<String, Object>> answer) {
    Report(Run run, String text) {
      this(run, text, new CompletableFuture<>());
    }
  }

  Reporter(Session session) {
    this.session = session;
  }

  /**
   * Sends one report, and returns the answer. Small reports share a request. A large report or a
   * checkpoint has its own request, because either would delay the other reports.
   */
  Map<String, Object> send(Run run, String text, boolean isCheckpoint)
      throws IOException, InterruptedException {
    var report = new Report(run, text);
    if (text.length() > LARGEST_IN_BATCH || isCheckpoint) return post(List.of(report), "");
    synchronized (this) {
      waiting.add(report);
      if (!isSending) session.threads.execute(this::sendBatches);
      isSending = true;
    }
    return await(report.answer);
  }

  /** Duty 1: a heartbeat has its own request, which waits for no other request. */
  Map<String, Object> heartbeat(List<Run> runs, String stream, boolean takesJobs)
      throws IOException, InterruptedException {
    String keys = stream == null ? "" : ",\"stream\":" + JsonWriter.write(stream);
    if (stream != null && !takesJobs) keys += ",\"take_jobs\":false";
    return post(runs.stream().map(run -> new Report(run, run.bareReport)).toList(), keys);
  }

  static <T> T await(Future<T> future) throws IOException, InterruptedException {
    try {
      return future.get();
    } catch (ExecutionException failed) {
      throw failed.getCause() instanceof IOException error ? error : new IOException(failed);
    }
  }

  /** Returns a list of an answer. An absent list is empty. */
  static List<?> list(Map<String, Object> answer, String key) {
    return answer.get(key) instanceof List<?> list ? list : List.of();
  }

  private synchronized List<Report> takeWaiting() {
    var batch = waiting;
    waiting = new ArrayList<>();
    isSending = !batch.isEmpty();
    return batch;
  }

  private void sendBatches() {
    for (List<Report> batch; !(batch = takeWaiting()).isEmpty(); ) sendBatch(batch);
  }

  private void sendBatch(List<Report> batch) {
    try {
      var answer = post(batch, "");
      for (Report report : batch) report.answer.complete(answer);
    } catch (IOException | InterruptedException | RuntimeException error) {
      // One invalid report voids its whole request, so each report gets a request of its own.
      boolean isShared = GatewayException.isRefusal(error) && batch.size() > 1;
      for (Report report : batch) {
        if (isShared) session.threads.execute(() -> sendBatch(List.of(report)));
        else report.answer.completeExceptionally(error);
      }
    }
  }

  private Map<String, Object> post(List<Report> reports, String keys)
      throws IOException, InterruptedException {
    String texts = reports.stream().map(Report::text).collect(joining(","));
    String body = "{\"reports\":[" + texts + "]" + keys + "}";
    long sent = Http.now();
    var answer = session.http.call(new Http.Request("/v1/work/reports", body, session.stopAfter));
    for (Object delivery : list(answer, "unknown")) {
      session.withRun(delivery, run -> run.forget(list(answer, "foreign").contains(delivery)));
    }
    for (Object item : list(answer, "stop")) {
      var order = (Map<?, ?>) item;
      session.withRun(order.get("delivery"), run -> run.stop(order.get("reason")));
    }
    for (Object delivery : list(answer, "soft_time_limit")) {
      session.withRun(delivery, run -> run.isLate = true);
    }
    for (Report report : reports) report.run.confirmed.accumulateAndGet(sent, Math::max);
    return answer;
  }
}
