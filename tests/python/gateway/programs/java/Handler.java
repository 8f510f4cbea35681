import headrace.Failure;
import headrace.Job;
import headrace.NewJob;
import headrace.Success;
import java.io.File;
import java.io.FileOutputStream;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/** foreign_workers.py describes the parameters. */
class Handler {
  static final String JOURNAL = System.getenv("JOURNAL");

  static Map<Object, String> typesOf(Map<?, ?> values) {
    var names = new HashMap<Object, String>();
    values.forEach((key, v) -> names.put(key, v == null ? "null" : v.getClass().getSimpleName()));
    return names;
  }

  static Object describe(Job job) {
    return Map.of(
        "params", job.params(),
        "payload", job.payload(),
        "headers", job.headers(),
        "attempt", job.attempt(),
        "checkpoint", job.checkpoint(),
        "types", typesOf(job.params()));
  }

  static Number number(String type, String text) {
    return switch (type) {
      case "BigDecimal" -> new BigDecimal(text);
      case "BigInteger" -> new BigInteger(text);
      case "Float" -> Float.valueOf(text);
      case "AtomicLong" -> new AtomicLong(Long.parseLong(text));
      default ->
          new AtomicLong() {
            private static final long serialVersionUID = 1;

            @Override
            public String toString() {
              return text;
            }
          };
    };
  }

  static Object handle(Job job) throws Exception {
    if (job.checkpoint().containsKey("saved")) return describe(job);
    var act = (String) job.params().getOrDefault("act", "");
    for (long tick = 0; tick < (Long) job.params().getOrDefault("ticks", 0L); tick++) {
      try (var journal = new FileOutputStream(JOURNAL, true)) {
        long pid = ProcessHandle.current().pid();
        journal.write((job.id() + " " + job.delivery() + " " + pid + "\n").getBytes());
        if (new File(JOURNAL + "." + job.id()).exists()) break;
        if (act.equals("notice") && job.isPastSoftTimeLimit()) return "late";
        long end = System.nanoTime() + 20_000_000;
        if (act.equals("spin")) while (System.nanoTime() < end) job.progress(tick, 1000);
        else Thread.sleep(20);
      } catch (InterruptedException stop) {
        if (act.equals("tidy")) job.saveCheckpoint(Map.of("saved", job.isStopped()));
        throw stop;
      }
    }
    return act(job, act, job.params().get("echo"));
  }

  static Object act(Job job, String act, Object echo) throws Exception {
    switch (act) {
      case "describe":
        return describe(job);
      case "crash":
        Runtime.getRuntime().halt(1);
        return null;
      case "fail":
        throw new IllegalStateException("out of paper");
      case "retry":
        if (job.attempt() == 1) throw Failure.retry("out of paper", Duration.ofMillis(10));
        return List.of(job.attempt(), job.lastError());
      case "give_up":
        throw Failure.giveUp("out of paper");
      case "cancel":
        throw Failure.cancel("out of paper");
      case "resume":
        job.log("halfway");
        job.saveCheckpoint(Map.of("saved", echo));
        throw Failure.handBack(Duration.ofMillis(10));
      case "unencodable":
        return Map.of("callback", new Object());
      case "number":
        return number((String) ((List<?>) echo).get(0), (String) ((List<?>) echo).get(1));
      case "follow":
        var next = new NewJob((String) echo).params(Map.of("from", job.id()));
        return new Success(1).jobs(List.of(next));
      case "split":
        var jobs = new ArrayList<>(List.of(new NewJob(job.topic()).params(Map.of("act", "join"))));
        for (Object item : (List<?>) echo) {
          jobs.add(new NewJob(job.topic()).params(Map.of("echo", item)).option("parent", 1));
        }
        return Success.workflow(jobs);
      case "join":
        return job.parts().stream().map(Job.Part::result).toList();
      default:
        if (job.params().get("size") instanceof Long size) return "x".repeat(size.intValue());
        return Arrays.asList(echo, job.payload().length);
    }
  }
}
