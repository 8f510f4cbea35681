// Runs handlers in threads, so that a handler can neither delay a heartbeat nor ignore a stop.
import { Worker } from "node:worker_threads";
import { endedAs, outcomeOfError } from "./outcomes.js";

const PROGRAM = new URL("./thread_main.js", import.meta.url);
const TIME_TO_STOP = 1000; // The gateway allows 3 s.

class Thread {
  isUsable = true;
  #worker;
  #run;
  #resolve;
  #outcome;
  #log;

  constructor(handler, log) {
    this.#log = log;
    this.#worker = new Worker(PROGRAM, { workerData: handler });
    this.#worker.on("message", (message) => this.#receive(message));
    this.#worker.on("error", (error) => {
      this.isUsable = false;
      this.#outcome = outcomeOfError(error);
    });
    this.#worker.on("exit", (code) => {
      this.isUsable = false;
      this.#resolve?.(this.#outcome ?? endedAs("failed", `the handler has exited with ${code}`));
    });
  }

  /** Returns the outcome when the work has ended. */
  async work(run) {
    let timer;
    this.#run = run;
    this.#post(run, { type: "job", value: run.line });
    run.watch({
      softTimeLimit: () => this.#post(run, { type: "softTimeLimit", value: "soft_time_limit" }),
      stop: (reason) => {
        this.#post(run, { type: "stop", value: reason });
        timer = setTimeout(() => this.end(), TIME_TO_STOP);
      },
    });
    const outcome = await new Promise((resolve) => (this.#resolve = resolve));
    this.#run = undefined;
    clearTimeout(timer);
    // A stopped handler may have left work behind, such as the loser of a Promise.race().
    if (run.stopReason || !this.isUsable) await this.end();
    return outcome;
  }

  end() {
    this.isUsable = false;
    return this.#worker.terminate();
  }

  #post(run, message) {
    this.#worker.postMessage({ delivery: run.delivery, ...message });
  }

  /** An exception can leave the module's state broken, so the thread takes no further job. */
  #noteStrayError({ message, isException }) {
    this.#log(message);
    if (!isException) return;
    this.isUsable = false;
    if (!this.#run) this.end();
  }

  #receive({ delivery, type, value, call }) {
    if (type === "strayError") return this.#noteStrayError(value);
    const run = this.#run;
    if (delivery !== run?.delivery) return;
    if (type === "outcome") this.#resolve(value);
    else if (type === "notes") run.notes.add(value);
    else {
      run[type](value).then(
        (answer) => this.#post(run, { type: "answer", call, value: answer }),
        (error) => this.#post(run, { type: "answer", call, error: error.message }),
      );
    }
  }
}

/** The slots of a worker. A thread starts when it is first needed, and is then reused. */
export class Threads {
  #handler;
  #log;
  #freeSlots;
  #idle = [];
  #waiting = new Set();

  constructor(handler, parallel, log) {
    this.#log = log;
    this.#handler = handler;
    this.#freeSlots = parallel;
  }

  /** Returns the run's outcome, or nothing if the run may not start. */
  async work(run) {
    if (!(await this.#takeSlot(run))) return undefined;
    try {
      if (!run.mayStart()) return undefined;
      let thread = this.#idle.pop();
      while (thread && !thread.isUsable) thread = this.#idle.pop();
      thread ??= new Thread(this.#handler, this.#log);
      const outcome = await thread.work(run);
      this.#idle.push(thread);
      return outcome;
    } finally {
      const [next] = this.#waiting;
      if (this.#waiting.delete(next)) next(true);
      else this.#freeSlots++;
    }
  }

  async close() {
    await Promise.all(this.#idle.splice(0).map((thread) => thread.end()));
  }

  // A run that the gateway has forgotten still has its slot here, so a job may have to wait.
  #takeSlot(run) {
    if (this.#freeSlots > 0) {
      this.#freeSlots--;
      return true;
    }
    return new Promise((resolve) => {
      this.#waiting.add(resolve);
      run.watch({ stop: () => this.#waiting.delete(resolve) && resolve(false) });
    });
  }
}
