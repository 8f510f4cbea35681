import headrace.Client;
import headrace.NewJob;
import java.time.Duration;
import java.util.Map;

/** Adds a job and prints its result. Usage: java Producer KEY NUMBER */
class Producer {
  public static void main(String[] args) throws Exception {
    var client = new Client(System.getenv("GATEWAY"), System.getenv("TOKEN"));
    var job = new NewJob("primes.factorize").params(Map.of("number", Long.parseLong(args[1])));
    String id = client.add(job.option("max_attempts", 3).idempotencyKey(args[0])).id();
    System.out.println(id + " " + client.result(id, Duration.ofMinutes(1)));
  }
}
