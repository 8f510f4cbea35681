// The program of a handler's thread, which runs one job at a time. threads.js is the other end.
import { AsyncLocalStorage } from "node:async_hooks";
import { inspect } from "node:util";
import { parentPort, receiveMessageOnPort, workerData } from "node:worker_threads";
import { Job } from "./job.js";
import { Notes } from "./notes.js";
import { HANDED_BACK, outcomeOfError, outcomeOfResult } from "./outcomes.js";

const NOTES_PER_SECOND = 100;

const { handle } = await import(workerData);
const origins = new AsyncLocalStorage(); // Holds the Link of the run that began a piece of work.
let current;

/** Carries the messages of one run. */
class Link {
  controllers = { stop: new AbortController(), softTimeLimit: new AbortController() };
  calls = new Map();
  jobId;
  hasEnded = false;
  #lastCall = 0;
  #notes = new Notes();
  #second = { began: 0, notes: 0 };

  constructor(delivery) {
    this.delivery = delivery;
  }

  /** A handler that computes never returns to the event loop, so the messages are read here. */
  signal(name) {
    for (let next; (next = receiveMessageOnPort(parentPort)); ) receive(next.message);
    return this.controllers[name].signal;
  }

  /** A message for each step of a fast loop would keep the worker's thread from its heartbeats. */
  note(notes) {
    this.#notes.add(notes);
    const now = performance.now();
    if (now - this.#second.began >= 1000) this.#second = { began: now, notes: 0 };
    if (++this.#second.notes <= NOTES_PER_SECOND) this.#sendNotes();
    if (this.#second.notes === NOTES_PER_SECOND) setTimeout(() => this.#sendNotes(), 1000);
  }

  #sendNotes() {
    if (!this.#notes.isEmpty) this.tell("notes", this.#notes.take());
  }

  tell(type, value, call) {
    if (type !== "notes") this.#sendNotes();
    parentPort.postMessage({ delivery: this.delivery, type, value, call });
  }

  ask(type, value) {
    return new Promise((resolve, reject) => {
      this.calls.set(++this.#lastCall, { resolve, reject });
      this.tell(type, value, this.#lastCall);
    });
  }
}

async function outcomeOf(line, link) {
  try {
    const job = new Job(line, link);
    link.jobId = job.id;
    return job.signal.aborted ? HANDED_BACK : outcomeOfResult(await handle(job));
  } catch (error) {
    return outcomeOfError(error);
  } finally {
    link.hasEnded = true;
  }
}

function receive({ delivery, type, value, call, error }) {
  if (type === "job") {
    const link = (current = new Link(delivery));
    origins.run(link, outcomeOf, value, link).then((outcome) => link.tell("outcome", outcome));
  } else if (delivery !== current.delivery) {
    // The message is for a run that has ended.
  } else if (type === "answer") {
    const { resolve, reject } = current.calls.get(call);
    current.calls.delete(call);
    if (error === undefined) resolve(value);
    else reject(new Error(error));
  } else {
    origins.run(current, () => current.controllers[type].abort(new Error(value)));
  }
}

/** Node.js also calls this function for an unhandled rejection. */
function onUncaught(error, kind) {
  const link = origins.getStore();
  if (link && !link.hasEnded) throw error; // Ends the thread, which fails the job.
  const subject = link
    ? `job ${link.jobId}: unhandled error after the handler has returned (is an await missing?)`
    : "unhandled error in a handler's thread, from no known job";
  const message = `${subject}: ${inspect(error)}`;
  const isException = kind !== "unhandledRejection";
  parentPort.postMessage({ type: "strayError", value: { message, isException } });
}

process.on("uncaughtException", onUncaught);
parentPort.on("message", receive);
