package headrace;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** What a handler gets. Any thread can call the methods until the handler returns. */
public final class Job {
  private final Run run;
  private final Map<String, Object> line;
  private final Map<String, Object> params;
  private final Map<String, Object> checkpoint;
  private final Map<String, String> headers = new LinkedHashMap<>();
  private final byte[] payload;

  /** A finished part of a job in a workflow. */
  public record Part(int index, String id, String state, Object result, String error) {}

  Job(Run run, Map<String, Object> line) {
    this.run = run;
    this.line = line;
    params = Values.decodeMap((Map<?, ?>) line.get("params"), null);
    checkpoint = Values.decodeMap((Map<?, ?>) line.get("kept"), null);
    ((Map<?, ?>) line.get("headers")).forEach((key, it) -> headers.put((String) key, (String) it));
    if (line.get("payload_base64") instanceof String base64) {
      payload = Base64.getDecoder().decode(base64);
    } else {
      payload = line.get("payload") instanceof String text ? text.getBytes(UTF_8) : new byte[0];
    }
    params.keySet().removeIf(name -> name.startsWith("$"));
  }

  public String id() {
    return (String) line.get("id");
  }

  public String topic() {
    return (String) line.get("topic");
  }

  /** The name of this run. */
  public String delivery() {
    return run.delivery;
  }

  public Map<String, Object> params() {
    return params;
  }

  public byte[] payload() {
    return payload;
  }

  public Map<String, String> headers() {
    return headers;
  }

  /** The ordering key, or null. */
  public String key() {
    return (String) line.get("key");
  }

  /** The first attempt is 1. */
  public int attempt() {
    return ((Long) line.get("attempt")).intValue();
  }

  public boolean isLastAttempt() {
    return Boolean.TRUE.equals(line.get("last_attempt"));
  }

  /** The error of the previous attempt, or null. */
  public String lastError() {
    return (String) line.get("last_error");
  }

  /** The values that earlier runs have saved. */
  public Map<String, Object> checkpoint() {
    return checkpoint;
  }

  /** Whether the run must end. A stop also interrupts the handler's thread. */
  public boolean isStopped() {
    return run.isStopped;
  }

  /** The job can still succeed after its soft time limit, and the thread is not interrupted. */
  public boolean isPastSoftTimeLimit() {
    return run.isLate;
  }

  /**
   * Does not block. The latest progress is sent about once a second, and before the outcome. A
   * total of 0 means that the total is unknown.
   */
  public void progress(long done, long total) {
    if (done < 0 || total < 0) {
      throw new IllegalArgumentException(
          "invalid progress " + done + " of " + total + ": give numbers that are not negative");
    }
    run.noteProgress(Map.of("done", done, "total", total));
  }

  /** Adds a line to the job's log. The line is sent like the progress. */
  public void log(String text) {
    run.noteLog(Values.printable(text));
  }

  /** Adds values to the checkpoint, and waits until the store has the values. */
  public void saveCheckpoint(Map<String, ?> values) throws IOException, InterruptedException {
    run.saveCheckpoint(Values.encode(values));
  }

  /** Reads the job's parts in a workflow. */
  public List<Part> parts() throws IOException, InterruptedException {
    var parts = new ArrayList<Part>();
    for (Object from = 0; from != null; ) {
      var page = run.readParts(from);
      for (Object item : (List<?>) page.get("parts")) {
        var part = (Map<?, ?>) item;
        parts.add(
            new Part(
                ((Long) part.get("index")).intValue(),
                (String) part.get("id"),
                (String) part.get("state"),
                Values.decodeResult(part.get("result")),
                (String) part.get("error")));
      }
      from = page.get("next");
    }
    return parts;
  }
}
