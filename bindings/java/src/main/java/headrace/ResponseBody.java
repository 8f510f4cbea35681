package headrace;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.http.HttpResponse.BodySubscriber;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow.Subscription;
import java.util.concurrent.LinkedBlockingQueue;

/**
 * A response's body that fails when no bytes arrive for too long. The HTTP client's own timeout
 * ends with the headers. One thread reads the body, and any thread may close the body.
 */
final class ResponseBody implements BodySubscriber<Void>, AutoCloseable {
  private static final Object END = new Object();
  // Holds byte arrays, and then END or a Throwable. The worker's slots limit a stream's bytes.
  private final BlockingQueue<Object> arrived = new LinkedBlockingQueue<>();
  private final CompletableFuture<Subscription> subscription = new CompletableFuture<>();
  private final long silence;
  private final long deadline;
  private volatile boolean isComplete;

  ResponseBody(long silence, long deadline) {
    this.silence = silence;
    this.deadline = deadline;
  }

  /** Returns the next bytes, or null at the end. */
  byte[] read() throws IOException, InterruptedException {
    Object next = arrived.poll(Math.min(silence, deadline - Http.now()), MILLISECONDS);
    if (next == null) throw new IOException("the gateway was silent for " + silence + " ms");
    if (next instanceof Throwable error) throw new IOException(error);
    return next == END ? null : (byte[]) next;
  }

  String readAll() throws IOException, InterruptedException {
    var all = new ByteArrayOutputStream();
    for (byte[] bytes; (bytes = read()) != null; ) all.writeBytes(bytes);
    return all.toString(UTF_8);
  }

  @Override
  public void close() {
    if (isComplete) return; // The connection may already serve another request.
    arrived.add(END);
    subscription.thenAccept(Subscription::cancel);
  }

  @Override
  public CompletionStage<Void> getBody() {
    return CompletableFuture.completedFuture(null);
  }

  @Override
  public void onSubscribe(Subscription given) {
    given.request(Long.MAX_VALUE);
    subscription.complete(given);
  }

  @Override
  public void onNext(List<ByteBuffer> buffers) {
    for (ByteBuffer buffer : buffers) {
      byte[] bytes = new byte[buffer.remaining()];
      buffer.get(bytes);
      arrived.add(bytes);
    }
  }

  @Override
  public void onError(Throwable error) {
    arrived.add(error);
  }

  @Override
  public void onComplete() {
    isComplete = true;
    arrived.add(END);
  }
}
