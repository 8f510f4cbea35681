// What the shell gives to a page. A module in pages/ exports one function as its default. The
// function receives a Page, starts its polls, and returns the function that describes its content.
// The shell opens the page again whenever the address changes.

import { Poll } from "./poll.js";
import { shared } from "./session.js";

/** @typedef {import("./links.js").Parameters} Parameters */

export class Page {
  /** @type {(() => void)[]} */
  #cleanups = [];

  /** @param {URLSearchParams} params */
  constructor(params) {
    /** The parameters in the address. */
    this.params = params;
    /** The shell's poll of /api/status. */
    this.status = shared.status;
  }

  /**
   * Returns a parameter of the address, or "".
   * @param {string} name
   */
  param(name) {
    return this.params.get(name) ?? "";
  }

  /**
   * Reads a route until the user leaves the page. Show the result with `loaded()`.
   * @param {string} path
   * @param {Parameters | (() => Parameters)} [parameters]
   * @param {import("./poll.js").PollOptions<any>} [options]
   * @returns {Poll<any>}
   */
  poll(path, parameters, options) {
    const poll = new Poll(path, parameters, options);
    this.onLeave(() => poll.stop());
    return poll;
  }

  /** @param {() => void} cleanup Runs when the user leaves the page. */
  onLeave(cleanup) {
    this.#cleanups.push(cleanup);
  }

  leave() {
    for (const cleanup of this.#cleanups.splice(0)) cleanup();
  }
}
