// Reads a route again and again while the page is visible.

import { ApiError, get } from "./api.js";
import { redraw } from "./dom.js";

/** @typedef {import("./links.js").Parameters} Parameters */

/**
 * @template T
 * @typedef {object} PollOptions
 * @property {number | ((data: T | undefined) => number)} [every] Seconds from an answer to the
 *   next request. The default is 2. With `Infinity`, only `refresh()` reads the route again.
 * @property {(data: T) => void} [onData] Receives each answer, for example to extend a log.
 */

/** @type {Set<Poll<any>>} */
const running = new Set();

/** Reads every polled route again now, for example after a change. */
export function refreshAll() {
  for (const poll of running) poll.refresh();
}

/** Makes the console count again for every polled route whose answers have an `answer_age`. */
export function recountAll() {
  for (const poll of running) if (poll.data?.answer_age !== undefined) poll.recount();
}

document.addEventListener("visibilitychange", refreshAll);

/** @template T */
export class Poll {
  /**
   * The latest answer. It stays when a later request fails.
   * @type {T | undefined}
   */
  data = undefined;
  /**
   * The error of the latest request.
   * @type {ApiError | undefined}
   */
  error = undefined;
  /** When `data` arrived, in milliseconds of the browser's clock. */
  receivedAt = 0;

  #path;
  #parameters;
  #options;
  #timer = 0;
  #requestedAt = 0;
  #repeat = false;
  #fresh = false;
  #pending = false;

  /**
   * @param {string} path
   * @param {Parameters | (() => Parameters)} [parameters] A function is called for each request.
   * @param {PollOptions<T>} [options]
   */
  constructor(path, parameters = {}, options = {}) {
    this.#path = path;
    this.#parameters = parameters;
    this.#options = options;
    running.add(this);
    // The caller's functions may use variables that the caller has yet to define.
    queueMicrotask(() => this.refresh());
  }

  /** Seconds for which the current request has waited, or 0 between requests. */
  get waiting() {
    return this.#requestedAt && (Date.now() - this.#requestedAt) / 1000;
  }

  /** Reads the route now. Requests never overlap, so answers arrive in order. */
  async refresh() {
    clearTimeout(this.#timer);
    if (!running.has(this) || (document.hidden && this.data !== undefined)) return;
    this.#repeat = this.#requestedAt !== 0;
    if (this.#repeat) return;
    this.#requestedAt = Date.now();
    try {
      await this.#read();
    } finally {
      this.#requestedAt = 0;
      const { every = 2 } = this.#options;
      const usual = typeof every === "function" ? every(this.data) : every;
      const seconds = this.#repeat ? 0 : this.#pending ? 0.5 : this.error ? 2 : usual;
      if (seconds !== Infinity) this.#timer = setTimeout(() => this.refresh(), seconds * 1000);
      redraw();
    }
  }

  /** Makes the console count again, for a route whose answers have an `answer_age`. */
  recount() {
    this.#fresh = true;
    return this.refresh();
  }

  stop() {
    running.delete(this);
    clearTimeout(this.#timer);
  }

  async #read() {
    const given = typeof this.#parameters === "function" ? this.#parameters() : this.#parameters;
    const parameters = this.#fresh ? { ...given, fresh: 1 } : given;
    this.#fresh = this.#pending = false;
    try {
      const data = await get(this.#path, parameters);
      // The console answers "pending" while it still counts.
      this.#pending = data.pending === true;
      if (this.#pending || !running.has(this)) return;
      this.data = data;
      this.error = undefined;
      this.receivedAt = Date.now();
      this.#options.onData?.(data);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      this.error = error;
    }
  }
}
