package headrace;

/** The job has finished in another state than SUCCEEDED. */
public final class JobFailedException extends Exception {
  private static final long serialVersionUID = 1;
  private final String id;
  private final String state;

  JobFailedException(String id, String state, Object error) {
    super("job " + id + " is " + state + (error == null ? "" : ": " + error));
    this.id = id;
    this.state = state;
  }

  public String id() {
    return id;
  }

  public String state() {
    return state;
  }
}
