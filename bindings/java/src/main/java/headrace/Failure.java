package headrace;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;

/** A handler throws a Failure to choose what happens to the job. */
public final class Failure extends RuntimeException {
  private static final long serialVersionUID = 1;
  private final String outcome;
  private final Duration after;

  private Failure(String outcome, String message, Duration after) {
    super(message);
    this.outcome = outcome;
    this.after = after;
  }

  /** Fails the attempt, and sets the delay before the next attempt. */
  public static Failure retry(String message, Duration after) {
    return new Failure("failed", message, after);
  }

  /** The job becomes GIVEN_UP. */
  public static Failure giveUp(String message) {
    return new Failure("given_up", message, null);
  }

  /** The job becomes ERROR. */
  public static Failure cancel(String message) {
    return new Failure("cancelled", message, null);
  }

  /** Requeues the job without counting an attempt. */
  public static Failure handBack(Duration after) {
    return new Failure("handed_back", "the handler has requeued the job", after);
  }

  /** Returns the outcome for anything that a handler has thrown. */
  static Map<String, Object> report(Throwable error) {
    Failure chosen = error instanceof Failure it ? it : retry(error.toString(), null);
    var report = new LinkedHashMap<String, Object>();
    report.put("outcome", chosen.outcome);
    if (chosen.after != null) report.put("retry_after", NewJob.seconds(chosen.after));
    if (chosen.outcome.equals("handed_back")) return report;
    var traceback = new StringWriter();
    error.printStackTrace(new PrintWriter(traceback));
    report.put("error", Values.printable(chosen.getMessage()));
    report.put("traceback", Values.printable(traceback));
    return report;
  }
}
