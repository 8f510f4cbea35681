import java.util.List;
import java.util.Map;

class Handler {
  static final List<String> TOPICS = List.of("primes.count");

  /** Your work goes here. The method must end within 3 s after its thread is interrupted. */
  static Object handle(Map<?, ?> job) throws Exception {
    var params = (Map<?, ?>) job.get("params");
    long below = ((Number) params.get("below")).longValue();
    long count = 0;
    for (long number = 2; number < below; number++) {
      if (Thread.interrupted()) throw new InterruptedException();
      long divisor = 2;
      while (divisor * divisor <= number && number % divisor != 0) divisor++;
      if (divisor * divisor > number) count++;
    }
    return count;
  }
}
