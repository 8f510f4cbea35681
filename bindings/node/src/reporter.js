// Sends reports, and applies the gateway's answers to the runs.
import { isRefusal } from "./errors.js";

const LARGEST_IN_BATCH = 8192;

export class Reporter {
  #worker;
  #waiting = [];
  #isSending = false;

  constructor(worker) {
    this.#worker = worker;
  }

  /**
   * Sends one report, and returns the answer. Small reports share a request. A large report or a
   * checkpoint has its own request, because either would delay the other reports.
   */
  send(run, fields) {
    const report = { run, fields };
    const isCheckpoint = fields.startsWith('"keep"');
    if (fields.length > LARGEST_IN_BATCH || isCheckpoint) return this.#post([report]);
    return new Promise((resolve, reject) => {
      this.#waiting.push({ ...report, resolve, reject });
      if (!this.#isSending) setImmediate(() => this.#sendBatches());
      this.#isSending = true;
    });
  }

  /** Duty 1: a heartbeat has its own request, which waits for no other request. */
  heartbeat(runs, stream, takesJobs) {
    const keys = stream ? `,"stream":${JSON.stringify(stream)}` : "";
    const reports = runs.map((run) => ({ run, fields: "" }));
    return this.#post(reports, stream && !takesJobs ? `${keys},"take_jobs":false` : keys);
  }

  async #sendBatches() {
    while (this.#waiting.length > 0) await this.#sendBatch(this.#waiting.splice(0));
    this.#isSending = false;
  }

  async #sendBatch(batch) {
    try {
      const answer = await this.#post(batch);
      for (const report of batch) report.resolve(answer);
    } catch (error) {
      // One invalid report voids its whole request, so each report gets a request of its own.
      const isShared = isRefusal(error) && batch.length > 1;
      for (const report of batch) isShared ? this.#sendBatch([report]) : report.reject(error);
    }
  }

  async #post(reports, keys = "") {
    const { http, runs, times } = this.#worker;
    const texts = reports.map(
      ({ run, fields }) => `{"delivery":${JSON.stringify(run.delivery)}${fields && ","}${fields}}`,
    );
    const request = { body: `{"reports":[${texts}]${keys}}`, silence: times.stopAfter };
    const sent = performance.now();
    const answer = JSON.parse(await http.call("/v1/work/reports", request));
    for (const delivery of answer.unknown) {
      runs.get(delivery)?.forget(answer.foreign?.includes(delivery));
    }
    for (const { delivery, reason } of answer.stop) runs.get(delivery)?.stop(reason);
    for (const entry of answer.soft_time_limit ?? []) runs.get(entry)?.noteSoftTimeLimit();
    for (const { run } of reports) run.confirmed = Math.max(run.confirmed, sent);
    return answer;
  }
}
