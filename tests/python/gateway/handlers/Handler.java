import java.io.File;
import java.io.FileOutputStream;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/** Replaces the example's handler. foreign_workers.py describes the parameters. */
class Handler {
  static final List<String> TOPICS = List.of(System.getenv("TOPIC"));
  static final String JOURNAL = System.getenv("JOURNAL");

  static Object handle(Map<?, ?> job) throws Exception {
    var params = (Map<?, ?>) job.get("params");
    var line = job.get("id") + " " + job.get("delivery") + " " + ProcessHandle.current().pid();
    try (var journal = new FileOutputStream(JOURNAL, true)) {
      for (int tick = 0; tick < ((Number) params.get("ticks")).intValue(); tick++) {
        journal.write((line + "\n").getBytes());
        if (new File(JOURNAL + "." + job.get("id")).exists()) break;
        long end = System.nanoTime() + 20_000_000;
        if ("spin".equals(params.get("act"))) while (System.nanoTime() < end) {}
        else Thread.sleep(20);
      }
    }
    if ("crash".equals(params.get("act"))) Runtime.getRuntime().halt(1);
    if ("fail".equals(params.get("act"))) throw new IllegalStateException("out of paper");
    if (params.get("size") instanceof Number size) return "x".repeat(size.intValue());
    int length = job.get("payload") instanceof String payload ? payload.length() : 0;
    return Arrays.asList(params.get("echo"), length);
  }
}
