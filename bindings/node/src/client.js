// Adds jobs and waits for their results.
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { GatewayError, JobFailedError, OutcomeUnknownError, TimeoutError } from "./errors.js";
import { Http, pauseAfter } from "./http.js";
import { decodeResult, encodeJob, parse } from "./values.js";

const LONGEST_WAIT = 30; // In seconds. Many proxies end a request after 60 s.
const SILENCE = 40_000; // The gateway answers 504 after 30 s.
const LONGEST_TIMER = 2 ** 31 - 1;

/** The key of a client's Http, for the worker. */
export const HTTP = Symbol("http");

/** Whether the gateway has answered that the request has changed nothing. */
function isDeclined(error) {
  return error instanceof GatewayError && (error.status < 500 || error.status === 503);
}

export class Client {
  constructor(url, token) {
    this[HTTP] = new Http(url, token);
  }

  async add(job, { idempotencyKey = randomUUID(), timeout = 60_000 } = {}) {
    if (idempotencyKey === false) return this.#addWithoutKey(encodeJob(job), timeout);
    if (!/^[ -~]+$/.test(idempotencyKey)) {
      throw new TypeError(`invalid idempotency key '${idempotencyKey}': use printable ASCII`);
    }
    const request = { body: encodeJob(job), headers: { "Idempotency-Key": idempotencyKey } };
    const late =
      `the add is not confirmed after ${timeout} ms, but may have happened; ` +
      `repeat the add with the idempotency key '${idempotencyKey}'`;
    const { id, existed } = await this.#repeat("/v1/jobs", request, timeout, late, () => true);
    return { id, existed };
  }

  async #addWithoutKey(body, timeout) {
    let hasConnected = false;
    const request = { body, onConnect: () => (hasConnected = true) };
    const check = (error) => {
      if (hasConnected && !isDeclined(error)) throw new OutcomeUnknownError(error);
      if (error.status === 408) throw error;
      hasConnected = false;
    };
    const late = `the job was not added within ${timeout} ms`;
    const added = await this.#repeat("/v1/jobs", request, timeout, late, () => true, check);
    return { id: added.id, existed: added.existed };
  }

  async result(id, { timeout = Infinity } = {}) {
    const path = `/v1/jobs/${encodeURIComponent(id)}?keys=plain&wait=${LONGEST_WAIT}`;
    const late = `job ${id} has not finished within ${timeout} ms`;
    const job = await this.#repeat(path, {}, timeout, late, (shown) => shown.finished);
    if (job.state !== "SUCCEEDED") throw new JobFailedError(job);
    return decodeResult(job.result);
  }

  /**
   * Repeats a request until its answer is final. `late` is the message of the TimeoutError.
   * `check` gets each error, and throws if a repeat is not safe.
   */
  async #repeat(path, request, timeout, late, isFinal, check) {
    const signal = timeout > LONGEST_TIMER ? undefined : AbortSignal.timeout(Math.ceil(timeout));
    let cause;
    for (let tries = 0; !signal?.aborted; tries++) {
      try {
        const answer = parse(await this[HTTP].call(path, { ...request, silence: SILENCE, signal }));
        if (isFinal(answer)) return answer;
        cause = undefined;
      } catch (error) {
        check?.(error);
        if (signal?.aborted) break;
        cause = error;
        await sleep(pauseAfter(error, tries), null, { signal }).catch(() => {});
      }
    }
    throw new TimeoutError(cause ? `${late} (last error: ${cause.message})` : late, { cause });
  }
}
