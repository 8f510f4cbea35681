// Keeps a stream of jobs open, sends the heartbeats, and shuts down.
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { HTTP } from "./client.js";
import { endsWorker } from "./errors.js";
import { Reporter } from "./reporter.js";
import { Run } from "./run.js";
import { Threads } from "./threads.js";

const TICK = 200;
const CONNECT_EVERY = 1000;
const TIME_FOR_LAST_LINES = 250;
const TIME_TO_HAND_BACK = 10_000;

export async function runWorker(client, options) {
  const { handler } = options;
  const url = String(/^(file|data):/.test(handler) ? handler : pathToFileURL(handler));
  const { topics, handle } = await import(url);
  if (!Array.isArray(topics) || typeof handle !== "function") {
    throw new TypeError(`invalid handler ${url}: export an array 'topics' and 'handle(job)'`);
  }
  await new Worker(client[HTTP], url, topics, options).run(options.signal);
}

class Worker {
  runs = new Map(); // By delivery.
  times = { reportEvery: 2000, stopAfter: 6000, lostAfter: 9000 }; // Until the line "hello".
  reporter = new Reporter(this);
  isClosing = false;
  #request;
  #threads;
  #grace;
  #onConnect;
  #stream = { name: "", controller: new AbortController() };
  #lastHeartbeat = 0;
  #lastBytes = 0;

  constructor(http, handler, topics, options) {
    const { parallel = 1, label = `${hostname().slice(0, 50)}:${process.pid}` } = options;
    this.http = http;
    this.log = options.log ?? ((message) => console.error(`headrace: ${message}`));
    this.#request = { topics, parallel, label, heartbeats: true, soft_time_limit: true };
    this.#threads = new Threads(handler, parallel, this.log);
    this.#grace = options.grace ?? 30_000;
    this.#onConnect = options.onConnect;
  }

  async run(signal) {
    if (signal?.aborted) return;
    const ticker = setInterval(() => this.#tick(), TICK);
    const pauses = new AbortController();
    let refusal;
    await new Promise((resolve) => {
      signal?.addEventListener("abort", resolve, { once: true });
      this.#readStreams(pauses.signal).catch((error) => resolve((refusal = error)));
    });
    this.isClosing = true;
    pauses.abort();
    try {
      await this.#shutDown(refusal ? 0 : this.#grace);
    } finally {
      clearInterval(ticker);
      this.#stream.controller.abort();
      await this.#threads.close();
    }
    if (refusal) throw refusal;
  }

  async #shutDown(grace) {
    const deadline = performance.now() + grace;
    if (this.#stream.name) await this.#heartbeat();
    else this.#stream.controller.abort();
    this.log(`shutting down with ${this.runs.size} running jobs`);
    this.#lastBytes = performance.now();
    // The line of a job may still be on its way, and that job must be requeued.
    while (this.runs.size > 0 || performance.now() - this.#lastBytes < TIME_FOR_LAST_LINES) {
      if (performance.now() > deadline + TIME_TO_HAND_BACK) {
        throw new Error(`the shutdown has left ${this.runs.size} runs that did not end in time`);
      }
      if (performance.now() >= deadline) for (const run of this.runs.values()) run.stop("closing");
      await sleep(20);
    }
  }

  #tick() {
    for (const run of this.runs.values()) run.checkDeadline(TICK);
    if (performance.now() - this.#lastHeartbeat < this.times.reportEvery / 2 - TICK / 2) return;
    this.#heartbeat();
    for (const run of this.runs.values()) run.sendNotes();
  }

  #knownRuns() {
    return [...this.runs.values()].filter((run) => !run.isUnknown);
  }

  async #heartbeat() {
    const [runs, { name, controller }] = [this.#knownRuns(), this.#stream];
    this.#lastHeartbeat = performance.now();
    if (runs.length === 0 && !name) return;
    try {
      const answer = await this.reporter.heartbeat(runs, name, !this.isClosing);
      if (answer.stream_closed) controller.abort();
    } catch (error) {
      this.log(`a heartbeat has failed: ${error.message}`);
    }
  }

  /** Returns at the shutdown, and throws if the gateway refuses the worker. */
  async #readStreams(signal) {
    while (!this.isClosing) {
      const began = performance.now();
      const error = await this.#readStream().catch((failure) => failure);
      const isDropped = !error || this.#stream.controller.signal.aborted;
      this.#stream.name = "";
      if (this.isClosing) return;
      if (endsWorker(error)) throw error;
      this.log(`the stream has ended: ${isDropped ? "the gateway has closed it" : error.message}`);
      const pause = error?.retryAfter || began + CONNECT_EVERY - performance.now();
      if (pause > 0) await sleep(pause, null, { signal }).catch(() => {});
    }
  }

  async #readStream() {
    this.#stream = { name: "", controller: new AbortController() };
    const deliveries = this.#knownRuns().map((run) => run.delivery);
    const response = await this.http.open("/v1/work?keys=plain", {
      body: JSON.stringify({ ...this.#request, take_over: deliveries }),
      silence: this.times.stopAfter,
      signal: this.#stream.controller.signal,
    });
    let rest = "";
    for await (const text of response.setEncoding("utf8")) {
      this.#lastBytes = performance.now();
      const lines = text.split("\n");
      lines[0] = rest + lines[0];
      rest = lines.pop();
      for (const line of lines) this.#receive(line);
    }
  }

  #receive(text) {
    const line = JSON.parse(text);
    if (line.type === "hello") {
      this.#stream.name = line.stream;
      this.times = {
        reportEvery: line.report_every * 1000,
        stopAfter: line.stop_after * 1000,
        lostAfter: line.lost_after * 1000,
      };
      this.#onConnect?.();
    } else if (line.type === "job") {
      const run = new Run(this, line, text);
      this.runs.set(run.delivery, run);
      run.execute(this.#threads).finally(() => this.runs.delete(run.delivery));
    } else if (line.type === "stop") {
      this.runs.get(line.delivery)?.stop(line.reason);
    } else if (line.type === "soft_time_limit") {
      this.runs.get(line.delivery)?.noteSoftTimeLimit();
    }
  }
}
