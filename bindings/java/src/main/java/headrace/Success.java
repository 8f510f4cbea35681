package headrace;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** A handler returns a Success to store jobs and durable events with its result. */
public final class Success {
  private final Object result;
  private final Map<String, List<NewJob>> lists = new LinkedHashMap<>();

  public Success(Object result) {
    this.result = result;
  }

  /** The job waits for the workflow, and takes over the outcome of the workflow's root. */
  public static Success workflow(List<NewJob> jobs) {
    return new Success(null).with("workflow", jobs);
  }

  public Success jobs(List<NewJob> jobs) {
    return with("jobs", jobs);
  }

  public Success events(List<NewJob> events) {
    return with("events", events);
  }

  private Success with(String key, List<NewJob> list) {
    lists.put(key, list);
    return this;
  }

  Map<String, Object> report() {
    var report = new LinkedHashMap<String, Object>();
    report.put("outcome", "succeeded");
    report.put("result", Values.encode(result));
    lists.forEach((key, list) -> report.put(key, list.stream().map(job -> job.fields).toList()));
    return report;
  }
}
