package headrace;

import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Runs jobs. Set the options, and then call run() once. Each setter returns this worker. */
public final class Worker {
  final Client client;
  final List<String> topics;
  final Handler handler;
  int parallel = 1;
  String label;
  Duration grace = Duration.ofSeconds(30);
  Runnable onConnect = () -> {};
  Consumer<String> log = message -> System.err.println("headrace: " + message);
  private final CompletableFuture<Void> closing = new CompletableFuture<>();
  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private volatile boolean hasStarted;

  /**
   * Runs a job in a thread of its own, and must return within 3 s after a stop has interrupted the
   * thread. The result can be a Success. Any exception fails the attempt.
   */
  @FunctionalInterface
  public interface Handler {
    Object handle(Job job) throws Exception;
  }

  /** A topic can be a wildcard pattern. */
  public Worker(Client client, List<String> topics, Handler handler) {
    this.client = client;
    this.topics = List.copyOf(topics);
    this.handler = handler;
  }

  /** The number of slots. The default is 1. */
  public Worker parallel(int slots) {
    parallel = slots;
    return this;
  }

  /** The worker's name in `headrace job show`. The default is the host name and the process ID. */
  public Worker label(String name) {
    label = name;
    return this;
  }

  /** The time that running jobs get during a shutdown. The default is 30 s. */
  public Worker grace(Duration time) {
    grace = time;
    return this;
  }

  /** The callback is called whenever a stream has opened. */
  public Worker onConnect(Runnable callback) {
    onConnect = callback;
    return this;
  }

  /** Receives the log messages, from any thread. The default writes to standard error. */
  public Worker log(Consumer<String> receiver) {
    log = receiver;
    return this;
  }

  /**
   * Runs jobs until a shutdown has ended. A GatewayException means that the gateway has refused the
   * worker. The method also fails if a handler ignores the stop at the end of a shutdown.
   */
  public void run() throws IOException, InterruptedException {
    hasStarted = true;
    try {
      if (label == null) label = "%.50s:%d".formatted(hostName(), ProcessHandle.current().pid());
      if (!closing.isDone()) new Session(this).run(closing);
    } finally {
      ended.complete(null);
    }
  }

  /** Starts the shutdown, and waits for its end. A handler must not call this method. */
  public void shutDown() {
    closing.complete(null);
    if (hasStarted) ended.join();
  }

  private static String hostName() {
    try {
      return InetAddress.getLocalHost().getHostName();
    } catch (UnknownHostException error) {
      return System.getenv().getOrDefault("HOSTNAME", "java");
    }
  }
}
