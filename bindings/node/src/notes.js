// The progress and the log lines that a run has not sent yet.

const MAX_LOG_LINES = 1000; // Older lines are dropped.

export class Notes {
  #progress;
  #log = [];

  get isEmpty() {
    return !this.#progress && this.#log.length === 0;
  }

  add({ progress, log = [] }) {
    this.#progress = progress ?? this.#progress;
    this.#log.push(...log);
    while (this.#log.length > MAX_LOG_LINES) this.#log.shift();
  }

  take() {
    const taken = { progress: this.#progress, log: this.#log.splice(0) };
    this.#progress = undefined;
    return taken;
  }
}
