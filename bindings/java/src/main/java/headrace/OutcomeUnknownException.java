package headrace;

import java.io.IOException;
import java.util.concurrent.TimeoutException;

/**
 * An add without an idempotency key may have happened, so a repeat can add a second job. Catch this
 * exception before its superclass.
 */
public final class OutcomeUnknownException extends TimeoutException {
  private static final long serialVersionUID = 1;

  OutcomeUnknownException(IOException cause) {
    super(
        "the add may have happened ("
            + Http.describe(cause)
            + "); look for the job before you repeat an add without an idempotency key");
    initCause(cause);
  }
}
