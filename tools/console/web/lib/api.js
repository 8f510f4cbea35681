// Calls the console's JSON routes, and keeps the token that they require.

import { redraw } from "./dom.js";
import { query } from "./links.js";

const TOKEN_KEY = "headrace.page-token";
const WRONG_TOKEN =
  "The console did not accept the token. A console that was restarted may have a new one.";
const SIGNED_OUT = "The console has restarted, so this page needs the token again. If you did " +
  "not expect a restart, first check that the console is the program at this address.";
const TIMEOUT_MS = 60_000;

export class ApiError extends Error {
  /**
   * @param {number} status The HTTP status, or 0 if the console did not answer.
   * @param {string} code The error code, as in the command line's JSON errors.
   * @param {string} message
   * @param {boolean} [lostNode] Whether the console cannot reach its node.
   */
  constructor(status, code, message, lostNode = false) {
    super(message);
    this.status = status;
    this.code = code;
    this.lostNode = lostNode;
  }
}

/**
 * `token` is the page token, which ends with the console's process. `problem` says why the page
 * must ask for the console's token, and is empty while nothing has failed.
 */
export const access = { token: storedToken(), problem: "" };

function storedToken() {
  try {
    return localStorage.getItem(TOKEN_KEY) ?? "";
  } catch {
    return ""; // The browser blocks storage.
  }
}

/**
 * Exchanges the console's token for the page token, which new tabs use too. The console's token may
 * outlast the console, and another program may then listen on its port. So this function sends
 * that token once, and does not keep it.
 * @param {string} token
 */
export async function signIn(token) {
  Object.assign(access, { token: "", problem: "" });
  // A header cannot hold other characters, and no valid token has them.
  if (!/^[!-~]+$/.test(token)) {
    access.problem = WRONG_TOKEN;
    return;
  }
  try {
    access.token = (await request("/api/sign-in", { method: "POST" }, token)).token;
  } catch (error) {
    const { status, message } = /** @type {ApiError} */ (error);
    access.problem = status === 401 ? WRONG_TOKEN : message;
    return;
  }
  try {
    localStorage.setItem(TOKEN_KEY, access.token);
  } catch {
    // The browser blocks storage, so the token lasts until the page is reloaded.
  }
}

/**
 * Takes over the page token when another tab has signed in, and then calls `changed`.
 * @param {() => void} changed
 */
export function followOtherTabs(changed) {
  addEventListener("storage", ({ key, newValue }) => {
    if (key !== TOKEN_KEY || !newValue || (access.token && !access.problem)) return;
    Object.assign(access, { token: newValue, problem: "" });
    changed();
  });
}

/**
 * Like `JSON.parse`, but an integer that a number cannot hold exactly becomes a bigint.
 * @param {string} text
 * @returns {any}
 */
export function parseJson(text) {
  if (!/[:,[]\s*-?\d{16}/.test(text)) return JSON.parse(text);
  const mark = `integer ${crypto.getRandomValues(new Uint32Array(4))} `;
  const marked = text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, (token) =>
    /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token)) ? `"${mark}${token}"` : token);
  return JSON.parse(marked, (_, value) =>
    typeof value === "string" && value.startsWith(mark) ? BigInt(value.slice(mark.length)) : value);
}

/**
 * @param {string} path
 * @param {RequestInit} options
 * @param {string} [token]
 * @returns {Promise<any>}
 */
async function request(path, options, token = access.token) {
  // The header Authorization stays free for a proxy that asks for a password.
  const headers = { ...options.headers, "Headrace-Token": token };
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(), TIMEOUT_MS);
  let status = 0;
  let answer;
  try {
    // The address is relative, so that a proxy can serve the console below any path.
    const response = await fetch(`.${path}`, { ...options, headers, signal: timeout.signal });
    status = response.status;
    answer = parseJson(await response.text());
    if (response.ok) return answer;
  } catch {
    // Either nothing answered, or a proxy answered with an error page of its own.
  } finally {
    clearTimeout(timer);
  }
  // A proxy's demand for its password has no JSON error, and says nothing about the token.
  if (status === 401 && answer?.error && token && token === access.token) {
    access.problem = SIGNED_OUT;
    redraw();
  }
  if (answer?.error?.message) {
    throw new ApiError(status, answer.error.code, answer.error.message, answer.lost_node);
  }
  if (status === 401) {
    throw new ApiError(0, "unreachable", "A proxy asks for its password. Reload the page.");
  }
  throw new ApiError(0, "unreachable", 'The console does not answer. Check that "headrace ' +
    'console" is still running.');
}

/**
 * Reads a route once. Throws an ApiError. To read a route repeatedly, use `page.poll()`.
 * @param {string} path For example "/api/status".
 * @param {import("./links.js").Parameters} [parameters]
 */
export function get(path, parameters = {}) {
  return request(path + query(parameters), { cache: "no-store" });
}

/**
 * Sends a change. Throws an ApiError. Call this from the `run` of an `actionButton()`.
 * @param {string} path
 * @param {object} [body]
 */
export function post(path, body = {}) {
  const headers = { "Content-Type": "application/json" };
  return request(path, { method: "POST", headers, body: JSON.stringify(body) });
}
