// One delivery, from its line to the answer to its outcome.
// The numbered duties are those of docs/reference/gateway.md#workers.
import { setTimeout as sleep } from "node:timers/promises";
import { isRefusal } from "./errors.js";
import { pauseAfter } from "./http.js";
import { Notes } from "./notes.js";
import { HANDED_BACK, endedAs, outcomeOfError } from "./outcomes.js";

const MAX_TRIES = 60;
const CHECKPOINT_TIMEOUT = 30_000;
const PARTS_SILENCE = 40_000;

export class Run {
  /** When the last answered report was sent. Before the first answer, when the line arrived. */
  confirmed = performance.now();
  stopReason = "";
  isUnknown = false;
  notes = new Notes();
  #worker;
  #id;
  #isLate = false;
  #hasEnded = false;
  #watcher = {};
  #lastReport = Promise.resolve();

  constructor(worker, { id, delivery }, line) {
    this.#worker = worker;
    this.#id = id;
    this.delivery = delivery;
    this.line = line;
  }

  async execute(threads) {
    let outcome;
    try {
      // The line may be old, and another worker may have the job by now.
      await this.#report("");
      outcome = await threads.work(this).catch(outcomeOfError);
    } catch (error) {
      this.#log(`cannot start: ${error.message}`);
    }
    this.#hasEnded = true;
    this.sendNotes();
    await this.#finish(this.stopReason || !outcome ? HANDED_BACK : outcome);
  }

  mayStart() {
    this.checkDeadline(0);
    return !this.stopReason && !this.#worker.isClosing;
  }

  /** Sets the callbacks for a stop and for the soft time limit. */
  watch(watcher) {
    this.#watcher = watcher;
    if (this.#isLate) watcher.softTimeLimit?.();
    if (this.stopReason) watcher.stop(this.stopReason);
  }

  /** Duty 2. */
  stop(reason) {
    if (this.stopReason || this.#hasEnded) return;
    this.stopReason = reason;
    this.#log(`stopping the run (${reason})`);
    this.#watcher.stop?.(reason);
  }

  forget(isForeign) {
    if (isForeign && !this.isUnknown) {
      this.#log(
        "the report was dropped, because another gateway process gave out the job; " +
          "unless the gateway has restarted, send all requests of a worker to one gateway",
      );
    }
    this.isUnknown = true;
    this.stop("lost");
  }

  /** Duty 3. `margin` is the time until the next check. */
  checkDeadline(margin) {
    if (this.#silence() + margin >= this.#worker.times.stopAfter) this.stop("lost");
  }

  noteSoftTimeLimit() {
    if (!this.#isLate && !this.#hasEnded) this.#watcher.softTimeLimit?.();
    this.#isLate = true;
  }

  /** Sends the progress and the log lines, after the run's earlier reports. */
  sendNotes() {
    if (this.notes.isEmpty) return;
    this.#inOrder(async () => {
      if (!this.notes.isEmpty) await this.#report(JSON.stringify(this.notes.take()).slice(1, -1));
    }).catch((error) => this.#log(`cannot report progress and log lines: ${error.message}`));
  }

  async saveCheckpoint(json) {
    const deadline = performance.now() + CHECKPOINT_TIMEOUT;
    let answer = await this.#inOrder(() => this.#report(`"keep":${json}`));
    while (!this.isUnknown && answer.unconfirmed.includes(this.delivery)) {
      if (performance.now() > deadline) {
        throw new Error("the store has not confirmed the checkpoint within 30s");
      }
      await sleep(200);
      answer = await this.#report("");
    }
    if (this.isUnknown) throw new Error("cannot save the checkpoint: the run has ended");
  }

  readParts(from) {
    const path = `/v1/work/${this.delivery}/parts?keys=plain&from=${from}`;
    return this.#repeat(() => this.#worker.http.call(path, { silence: PARTS_SILENCE }));
  }

  async #finish(outcome) {
    try {
      await this.#inOrder(() => this.#report(outcome));
    } catch (error) {
      const fate = isRefusal(error) ? "refused" : "not delivered";
      const why = `the outcome was ${fate}: ${error.message}`;
      this.#log(why);
      if (this.#isLost()) return;
      const ending = endedAs(isRefusal(error) ? "cancelled" : "failed", why);
      await this.#report(ending).catch((last) => this.#log(`cannot end the job: ${last.message}`));
    }
  }

  #inOrder(send) {
    const sent = this.#lastReport.then(send);
    this.#lastReport = sent.catch(() => {});
    return sent;
  }

  /** Returns the answer, or nothing if the gateway no longer knows the delivery. */
  #report(fields) {
    return this.#repeat(() => (this.isUnknown ? null : this.#worker.reporter.send(this, fields)));
  }

  async #repeat(request) {
    for (let tries = 0; ; tries++) {
      try {
        return await request();
      } catch (error) {
        const pause = pauseAfter(error, tries);
        if (tries === MAX_TRIES || this.#isLost()) throw error;
        if (tries === 0) this.#log(`repeating a request: ${error.message}`);
        await sleep(pause);
      }
    }
  }

  #silence() {
    return performance.now() - this.confirmed;
  }

  #isLost() {
    return this.#silence() > this.#worker.times.lostAfter;
  }

  #log(message) {
    this.#worker.log(`job ${this.#id}: ${message}`);
  }
}
