import headrace.Client;
import headrace.GatewayException;
import headrace.JobFailedException;
import headrace.NewJob;
import headrace.OutcomeUnknownException;
import headrace.Worker;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeoutException;

/** foreign_workers.py describes this program. */
class Main {
  static final String TOPIC = System.getenv("TOPIC");
  static final Duration LIMIT = Duration.ofMillis(Long.parseLong(System.getenv("MILLISECONDS")));

  static void work(Client client) throws Exception {
    var worker = new Worker(client, List.of(TOPIC), Handler::handle).label(System.getenv("LABEL"));
    worker.parallel(Integer.parseInt(System.getenv("PARALLEL"))).grace(LIMIT);
    Runtime.getRuntime().addShutdownHook(new Thread(worker::shutDown));
    worker.onConnect(() -> System.out.println("waiting for jobs")).run();
  }

  static void add(Client client) throws Exception {
    var params =
        Map.of(
            "bytes", new byte[] {-1},
            "time", Instant.ofEpochSecond(1_000_000_000L),
            "inf", Double.POSITIVE_INFINITY,
            "big", Long.MAX_VALUE,
            "json", Map.of("$ref", 6e19));
    var job = new NewJob(TOPIC).params(params).payload(new byte[] {0, -1});
    job.option("max_attempts", 1).option("headers", Map.of("$from", "\u00e9"));
    String id = client.add(job.option("deadline", Instant.ofEpochSecond(4_000_000_000L))).id();
    System.out.println(id);
    var result = (Map<?, ?>) client.result(id, LIMIT);
    var back = Map.of("result", result, "types", Handler.typesOf(result));
    System.out.println(client.add(new NewJob(TOPIC).params(back)).id());
  }

  static void keyless(Client client) throws Exception {
    System.out.println(client.add(new NewJob(TOPIC).noIdempotencyKey(), LIMIT).id());
  }

  public static void main(String[] args) throws Exception {
    var client = new Client(System.getenv("GATEWAY"), System.getenv("TOKEN"));
    try {
      if (args[0].equals("work")) work(client);
      else if (args[0].equals("keyless")) keyless(client);
      else add(client);
      return;
    } catch (GatewayException error) {
      System.out.println("refused " + error.status() + " " + error.getMessage());
    } catch (JobFailedException error) {
      System.out.println("failed " + error.state() + " " + error.getMessage());
    } catch (OutcomeUnknownException error) {
      System.out.println("unknown " + error.getMessage());
    } catch (TimeoutException error) {
      System.out.println("late " + error.getMessage());
    }
    System.exit(1);
  }
}
