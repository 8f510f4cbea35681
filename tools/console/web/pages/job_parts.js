// What the pages for queues, jobs, tags and failures share.

import { actionButton } from "../lib/actions.js";
import { post } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { count, json, plural } from "../lib/format.js";
import { clipped, link, muted, text } from "../lib/text.js";
import { meter, notice } from "../lib/ui.js";

/** @typedef {{name: string, unfinished: number | null}} Owner */
/**
 * @typedef {object} Delivery
 * @property {string} node
 * @property {string | null} worker
 * @property {string} started
 * @property {string | null} ended
 * @property {string} outcome
 * @property {string | null} error
 * @property {boolean} counted
 */
/**
 * A job as `headrace job show --json` prints it. Only the nested keys are typed.
 * @typedef {{
 *   tags: string[], errors: string[], log: string[], delivery_log: Delivery[],
 *   params: Record<string, unknown> | null,
 *   progress: {done: number, total: number, eta: string | null} | null,
 * } & Record<string, any>} Job
 */

/** @param {Job} job */
export function isFinished(job) {
  return !["QUEUED", "DELAYED", "ACTIVE"].includes(job.state);
}

/** @param {Job} job */
export function hasFailed(job) {
  return ["GIVEN_UP", "ERROR", "EXPIRED"].includes(job.state);
}

/**
 * The name of the node that runs the job or ran it last, or "".
 * @param {Job} job
 * @param {Record<string, string>} names
 * @returns {string}
 */
export function workerOf(job, names) {
  return job.worker ?? names[job.consumer] ?? "";
}

/** @param {Record<string, unknown>} values */
export function assignments(values) {
  return Object.entries(values)
    .map(([name, value]) => `${name}=${typeof value === "string" ? value : json(value)}`)
    .join(" ");
}

/**
 * A link to the job, above the parameters that tell it from other jobs.
 * @param {Job} job
 */
export function jobCell(job) {
  const details = assignments(job.params ?? {}) || `ID …${job.id.slice(-10)}`;
  return [
    link(job.title ?? job.topic, "/job", { id: job.id }),
    h("div.muted.small", null, clipped(details)),
  ];
}

/** @param {Job} job */
export function jobProgress({ progress }) {
  if (!progress) return null;
  const { done, total } = progress;
  if (!total) return plural(done, "step");
  const label = `${count(done)} of ${count(total)}`;
  return h("span.metered", null,
    meter({ label, max: Number(total), parts: [{ value: Number(done) }] }), muted(label));
}

/** @param {Owner[]} away */
export function missingOwners(away) {
  return away.map(({ name, unfinished }) => notice("warning",
    "The jobs of ", link(name, "/host", { name }), " are missing from this page. That node is ",
    "offline, does not answer, or runs release 0.1.",
    unfinished !== null && ` It last had ${plural(unfinished, "unfinished job")}.`));
}

/** @param {Job} job */
function named(job) {
  return [text(job.title ?? job.topic), ` (ID …${job.id.slice(-10)})`];
}

/**
 * @param {Job} job
 * @param {(id: string) => void} [then] Receives the ID of the new job.
 */
export function retryButton(job, then) {
  const run = async () => {
    const { id } = await post("/api/job/retry", { id: job.id });
    then?.(id);
    return ["The job was retried as ", link("a new job", "/job", { id }), "."];
  };
  return actionButton({ label: "Retry", subject: job.id, run });
}

/** @param {Job} job */
export function stopButton(job) {
  return actionButton({
    label: "Stop", subject: job.id, kind: "danger",
    disabled: job.stopping ? "The job has already been asked to stop." : "",
    confirm: {
      title: "Stop 1 job?", label: "Stop 1 job", danger: true,
      body: h("p", null, "The job ", named(job), " will not run again unless you retry it. ",
        "A running job stops when its handler returns."),
    },
    run: async () => {
      const { stopped } = await post("/api/job/stop", { id: job.id });
      return stopped ? "The job was asked to stop." : "The job had already finished.";
    },
  });
}

/**
 * @param {Job} job A finished job.
 * @param {() => void} [then] Runs when the job is gone.
 */
export function removeButton(job, then) {
  return actionButton({
    label: "Remove", subject: job.id, kind: "danger",
    confirm: {
      title: "Remove 1 job?", label: "Remove 1 job", danger: true,
      body: h("p", null, "The job ", named(job), " is deleted permanently, with its log."),
    },
    run: async () => {
      await post("/api/job/remove", { id: job.id });
      then?.();
      return "The job was removed.";
    },
  });
}
