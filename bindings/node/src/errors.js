// The errors that callers can tell apart.

export class GatewayError extends Error {
  name = "GatewayError";

  constructor(status, body, retryAfter) {
    let detail;
    try {
      detail = JSON.parse(body).error;
    } catch {
      // A proxy answers with HTML.
    }
    super(`status ${status}: ${detail?.message ?? body.slice(0, 300)}`);
    this.status = status;
    this.code = detail?.code ?? "";
    this.retryAfter = (Number(retryAfter) || 0) * 1000;
  }
}

export class JobFailedError extends Error {
  name = "JobFailedError";

  constructor({ id, state, error }) {
    super(`job ${id} is ${state}${error ? `: ${error}` : ""}`);
    this.id = id;
    this.state = state;
  }
}

export class TimeoutError extends Error {
  name = "TimeoutError";
}

export class OutcomeUnknownError extends Error {
  name = "OutcomeUnknownError";

  constructor(cause) {
    const advice = "look for the job before you repeat an add without an idempotency key";
    super(`the add may have happened (${cause.message}); ${advice}`, { cause });
  }
}

/** Whether a repeat of the request would get the same answer. */
export function isRefusal(error) {
  return error instanceof GatewayError && error.status < 500 && ![408, 429].includes(error.status);
}

/** Excludes other refusals, because a proxy can answer 404 while its gateway restarts. */
export function endsWorker(error) {
  return error instanceof GatewayError && [400, 401, 403].includes(error.status);
}
