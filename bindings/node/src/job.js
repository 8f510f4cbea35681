// The job that a handler sees. The job lives in the handler's thread.
import { decode, decodeResult, encode, parse, printable } from "./values.js";

function stepCount(number) {
  if (Number.isSafeInteger(number) && number >= 0) return number;
  throw new TypeError(`invalid progress ${number}: give a whole number that is not negative`);
}

export class Job {
  #link;

  /** `link` reaches the worker's thread, and has the two signals. */
  constructor(text, link) {
    const line = parse(text);
    const params = decode(line.params);
    this.#link = link;
    this.id = line.id;
    this.topic = line.topic;
    this.delivery = line.delivery;
    this.params = Object.fromEntries(Object.entries(params).filter(([key]) => key[0] !== "$"));
    this.payload = line.payload_base64
      ? Buffer.from(line.payload_base64, "base64")
      : Buffer.from(line.payload ?? "");
    this.headers = line.headers;
    this.key = line.key;
    this.attempt = line.attempt;
    this.lastAttempt = Boolean(line.last_attempt);
    this.lastError = line.last_error;
    this.checkpoint = decode(line.kept);
  }

  get signal() {
    return this.#link.signal("stop");
  }

  get softTimeLimit() {
    return this.#link.signal("softTimeLimit");
  }

  progress(done, total = 0) {
    this.#link.note({ progress: { done: stepCount(done), total: stepCount(total) } });
  }

  log(line) {
    this.#link.note({ log: [printable(line)] });
  }

  async saveCheckpoint(values) {
    await this.#link.ask("saveCheckpoint", encode(values));
  }

  async parts() {
    const parts = [];
    for (let from = 0; from !== null; ) {
      const page = parse(await this.#link.ask("readParts", from));
      for (const part of page.parts) parts.push({ ...part, result: decodeResult(part.result) });
      from = page.next;
    }
    return parts;
  }
}
