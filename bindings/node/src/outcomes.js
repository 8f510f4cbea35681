// The ways in which a handler can end. An outcome is the text of a report's members.
import { encode, encodeJob, members, printable } from "./values.js";

export class Success {
  constructor({ result, jobs, events, workflow }) {
    Object.assign(this, { result, jobs, events, workflow });
  }
}

export class Failure extends Error {
  name = "Failure";

  constructor(outcome, message, after) {
    super(message);
    this.outcome = outcome;
    this.after = after;
  }

  static retry(message, after) {
    return new Failure("failed", message, after);
  }

  static giveUp(message) {
    return new Failure("given_up", message);
  }

  static cancel(message) {
    return new Failure("cancelled", message);
  }

  static handBack(after) {
    return new Failure("handed_back", "the handler has requeued the job", after);
  }
}

export const HANDED_BACK = '"outcome":"handed_back"';

/** An outcome with an error but no traceback. */
export function endedAs(outcome, error) {
  return members({ outcome, error: printable(error) }, (value) => encode(value));
}

export function outcomeOfError(error) {
  const isChosen = error instanceof Failure;
  const report = { outcome: isChosen ? error.outcome : "failed" };
  if (isChosen && error.after !== undefined) report.retry_after = error.after / 1000;
  if (report.outcome !== "handed_back") {
    report.error = printable(isChosen ? error.message : error);
    report.traceback = printable(error?.stack ?? "");
  }
  return members(report, (value) => encode(value));
}

export function outcomeOfResult(result) {
  const report = { outcome: "succeeded", ...(result instanceof Success ? result : { result }) };
  const encodeMember = (value, key) =>
    key === "outcome" || key === "result" ? encode(value) : `[${value.map(encodeJob)}]`;
  try {
    return members(report, encodeMember);
  } catch (error) {
    return endedAs("cancelled", `the result cannot be encoded: ${error.message}`);
  }
}
