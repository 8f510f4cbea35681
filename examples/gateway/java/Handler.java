import headrace.Job;
import java.util.List;

class Handler {
  static final List<String> TOPICS = List.of("primes.count");

  /** Your work goes here. The method must end within 3 s after its thread is interrupted. */
  static Object handle(Job job) throws Exception {
    long below = (Long) job.params().get("below");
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
