// Runs jobs with handler.mjs. The numbered duties are those of docs/reference/gateway.md#workers.
import { setTimeout as sleep } from "node:timers/promises";
import { Worker, isMainThread, parentPort, workerData } from "node:worker_threads";
import { handle, topics } from "./handler.mjs";

const { GATEWAY = "http://127.0.0.1:8420", TOKEN, PARALLEL = 4 } = process.env;
const runs = new Map(); // By delivery.
let times = { stop_after: 6 }; // In seconds. The line "hello" has all times.
const now = () => performance.now() / 1000;

async function post(path, body, signal) {
  const headers = { Authorization: `Bearer ${TOKEN}` };
  const response = await fetch(GATEWAY + path, { method: "POST", headers, body, signal });
  if (response.ok) return response;
  const { status } = response;
  throw Object.assign(new Error(`status ${status}: ${await response.text()}`), { status });
}

class Run {
  confirmed = -Infinity; // When the last answered heartbeat was sent.
  stopped = false;

  constructor(job) {
    this.job = job;
    // Duty 1: no heartbeat waits for the job, for the outcome or for another heartbeat.
    const timer = setInterval(() => this.heartbeat(), (times.report_every / 2) * 1000);
    this.done = this.execute().finally(() => clearInterval(timer));
  }

  async execute() {
    // The job's line may be old, and another worker may have the job by now. So ask first.
    await this.heartbeat();
    if (now() - this.confirmed >= times.stop_after) this.stop();
    const outcome = this.stopped ? null : await this.work();
    await this.finish(this.stopped ? { outcome: "handed_back" } : outcome);
  }

  // Returns the outcome when the job's thread has ended.
  work() {
    let outcome = { outcome: "failed", error: "the handler has ended without a result" };
    this.thread = new Worker(new URL(import.meta.url), { workerData: this.job });
    this.thread.on("message", (json) => {
      outcome = { outcome: "succeeded", ...JSON.parse(json) };
      this.thread.terminate();
    });
    this.thread.on("error", (error) => {
      const text = (value) => Buffer.from(String(value)).toString(); // Without lone surrogates.
      outcome = { outcome: "failed", error: text(error), traceback: text(error?.stack ?? "") };
    });
    return new Promise((resolve) => this.thread.on("exit", () => resolve(outcome)));
  }

  stop() {
    this.stopped = true;
    this.thread?.terminate();
  }

  async heartbeat() {
    const sent = now();
    const answer = await this.report({}).catch((error) => console.error(`no heartbeat: ${error}`));
    if (!answer) return;
    if (answer.stop.length || answer.unknown.length) this.stop(); // Duty 2.
    this.confirmed = Math.max(this.confirmed, sent);
    clearTimeout(this.deadline);
    const left = this.confirmed + times.stop_after - now();
    this.deadline = setTimeout(() => this.stop(), left * 1000).unref(); // Duty 3.
  }

  // Repeating an outcome is safe. Without an outcome, the gateway requeues the job.
  async finish(outcome) {
    for (let tries = 0; tries < 60; tries++) {
      try {
        return await this.report(outcome);
      } catch (error) {
        console.error(`cannot report the outcome: ${error}`);
        if (error.status === 400 || error.status === 413) {
          outcome = { outcome: "cancelled", error: `the outcome was refused: ${error.message}` };
        }
      }
      if (now() - this.confirmed > times.lost_after) return;
      await sleep(1000);
    }
  }

  async report(fields) {
    const body = JSON.stringify({ reports: [{ delivery: this.job.delivery, ...fields }] });
    const seconds = times.stop_after + Math.floor(body.length / 10_000); // Allows for a slow link.
    return (await post("/v1/work/reports", body, AbortSignal.timeout(seconds * 1000))).json();
  }
}

function receive(line) {
  if (line.type === "hello") {
    times = line;
    console.log("waiting for jobs");
  } else if (line.type === "job") {
    const run = new Run(line);
    runs.set(line.delivery, run);
    run.done.then(() => runs.delete(line.delivery));
  } else if (line.type === "stop") {
    runs.get(line.delivery)?.stop(); // Duty 2.
  }
}

async function readStream(controller) {
  const silence = setTimeout(() => controller.abort(), times.stop_after * 1000);
  try {
    const body = JSON.stringify({ topics, parallel: Number(PARALLEL) });
    const response = await post("/v1/work", body, controller.signal);
    const decoder = new TextDecoder();
    let rest = "";
    for await (const bytes of response.body) {
      silence.refresh(); // Any bytes count, because the line of a large job can take long.
      const lines = decoder.decode(bytes, { stream: true }).split("\n");
      lines[0] = rest + lines[0];
      rest = lines.pop();
      for (const line of lines) receive(JSON.parse(line));
    }
    return "the gateway has closed it";
  } catch (error) {
    return error.cause ?? error;
  } finally {
    clearTimeout(silence);
  }
}

async function main() {
  let closing = false;
  let stream;
  for (const signal of ["SIGINT", "SIGTERM"]) {
    process.once(signal, () => {
      closing = true;
      stream.abort();
    });
  }
  while (!closing) {
    stream = new AbortController();
    console.error(`the stream has ended: ${await readStream(stream)}`);
    // A new stream has slots of its own, so the runs of the old stream must end first.
    await Promise.all([...runs.values()].map((run) => run.done));
    if (!closing) await sleep(1000);
  }
}

if (isMainThread) await main();
else parentPort.postMessage(JSON.stringify({ result: await handle(workerData) }));
