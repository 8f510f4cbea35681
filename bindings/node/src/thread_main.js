// The program of a handler's thread, which runs one job at a time. threads.js is the other end.
import { parentPort, receiveMessageOnPort, workerData } from "node:worker_threads";
import { Job } from "./job.js";
import { Notes } from "./notes.js";
import { HANDED_BACK, outcomeOfError, outcomeOfResult } from "./outcomes.js";

const NOTES_PER_SECOND = 100;

const { handle } = await import(workerData);
let current;

/** Carries the messages of one run. */
class Link {
  controllers = { stop: new AbortController(), softTimeLimit: new AbortController() };
  calls = new Map();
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
    return job.signal.aborted ? HANDED_BACK : outcomeOfResult(await handle(job));
  } catch (error) {
    return outcomeOfError(error);
  }
}

function receive({ delivery, type, value, call, error }) {
  if (type === "job") {
    const link = (current = new Link(delivery));
    outcomeOf(value, link).then((outcome) => link.tell("outcome", outcome));
  } else if (delivery !== current.delivery) {
    // The message is for a run that has ended.
  } else if (type === "answer") {
    const { resolve, reject } = current.calls.get(call);
    current.calls.delete(call);
    if (error === undefined) resolve(value);
    else reject(new Error(error));
  } else {
    current.controllers[type].abort(new Error(value));
  }
}

parentPort.on("message", receive);
