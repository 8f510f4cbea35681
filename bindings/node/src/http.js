// Makes single requests to the gateway. fetch() is several times slower, and has no idle timeout.
import http from "node:http";
import https from "node:https";
import { GatewayError, isRefusal } from "./errors.js";

const SLOWEST_UPLOAD = 8; // Bytes per millisecond, which is about the gateway's own limit.

async function readText(response) {
  const chunks = [];
  for await (const chunk of response) chunks.push(chunk);
  return Buffer.concat(chunks).toString();
}

export class Http {
  #url;
  #authorization;
  #protocol;
  #agent;

  constructor(url, token) {
    if (!/^https?:\/\//.test(url) || !new URL(url).host) {
      throw new TypeError(`invalid URL '${url}': give the gateway's URL with http:// or https://`);
    }
    if (typeof token !== "string" || !/^[!-~]+$/.test(token.trim())) {
      throw new TypeError("invalid token: give the secret from 'headrace gateway token'");
    }
    this.#url = String(url).replace(/\/+$/, "");
    this.#authorization = `Bearer ${token.trim()}`;
    this.#protocol = this.#url.startsWith("https") ? https : http;
    this.#agent = new this.#protocol.Agent({ keepAlive: true, noDelay: true });
  }

  /**
   * Returns the response if its status is 200. A request with a body is a POST. The request and
   * the response fail after `silence` milliseconds without any bytes. `onConnect` is called
   * as soon as the request can reach the gateway.
   */
  async open(path, { body, headers, silence, signal, onConnect }) {
    const timeout = Math.ceil(silence + (body?.length ?? 0) / SLOWEST_UPLOAD);
    const request = this.#protocol.request(this.#url + path, {
      method: body === undefined ? "GET" : "POST",
      headers: { Authorization: this.#authorization, ...headers },
      agent: this.#agent,
      timeout,
      signal,
    });
    if (onConnect) {
      request.on("socket", (socket) => {
        if (socket.pending) socket.once("connect", onConnect);
        else onConnect();
      });
    }
    let response;
    request.on("timeout", () => {
      (response ?? request).destroy(new Error(`the gateway was silent for ${timeout} ms`));
    });
    response = await new Promise((resolve, reject) => {
      request.on("response", resolve).on("error", reject).end(body);
    });
    if (response.statusCode === 200) return response;
    const text = await readText(response);
    throw new GatewayError(response.statusCode, text, response.headers["retry-after"]);
  }

  /** Returns the text of the answer. */
  async call(path, options) {
    return readText(await this.open(path, options));
  }
}

/** Returns the milliseconds before the next try, or throws an error that a repeat cannot help. */
export function pauseAfter(error, tries) {
  if (isRefusal(error)) throw error;
  return error.retryAfter || Math.min(50 * 2 ** tries, 1000);
}
