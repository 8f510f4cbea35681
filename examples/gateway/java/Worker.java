import headrace.Client;

/** Runs jobs with Handler, until SIGTERM or Ctrl-C. */
class Worker {
  public static void main(String[] args) throws Exception {
    var client = new Client(System.getenv("GATEWAY"), System.getenv("TOKEN"));
    var worker = new headrace.Worker(client, Handler.TOPICS, Handler::handle).parallel(4);
    Runtime.getRuntime().addShutdownHook(new Thread(worker::shutDown));
    worker.onConnect(() -> System.out.println("waiting for jobs")).run();
  }
}
