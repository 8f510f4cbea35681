// What the pages for queues, jobs, tags and failures share.

import { actionButton } from "../lib/actions.js";
import { post } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { age, count, duration, json, plural } from "../lib/format.js";
import { now } from "../lib/session.js";
import { clipped, link, muted, text } from "../lib/text.js";
import { badge, meter, notice } from "../lib/ui.js";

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
 *   parts: {total: number, succeeded: number, unsuccessful: number} | null,
 * } & Record<string, any>} Job
 */

export const UNFINISHED_STATES = ["QUEUED", "DELAYED", "ACTIVE"];
export const FAILED_STATES = ["GIVEN_UP", "ERROR", "EXPIRED"];
export const JOB_STATES =
  [...UNFINISHED_STATES, "SUCCEEDED", ...FAILED_STATES, "STOPPED", "DROPPED"];

/** @param {Job} job */
export function isFinished(job) {
  return !UNFINISHED_STATES.includes(job.state);
}

/** @param {Job} job */
export function hasFailed(job) {
  return FAILED_STATES.includes(job.state);
}

/** @param {Job} job */
export function isWorkflowRoot(job) {
  return Boolean(job.workflow && !job.parent && job.parts);
}

/** @param {Job} job */
export function unfinishedParts({ parts }) {
  return parts ? Math.max(parts.total - parts.succeeded - parts.unsuccessful, 0) : 0;
}

/**
 * A parent that waits for its parts is DELAYED, and usually has no due time.
 * @param {Job} job
 */
export function waitsForParts(job) {
  return job.state === "DELAYED" && job.parts !== null &&
    (unfinishedParts(job) > 0 || !job.not_before);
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
  const params = { ...job.params };
  delete params.$parts; // It is the same for all calls of a task, and would hide the arguments.
  const details = assignments(params) || `ID …${job.id.slice(-10)}`;
  return [
    link(job.title ?? job.topic, "/job", { id: job.id }),
    h("div.muted.small", null, clipped(details)),
  ];
}

/** @param {Job} job */
export function stoppingBadge({ state, stopping }) {
  return state === "ACTIVE" && stopping && badge("Stopping", "warning");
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

/**
 * The time from the job's last dispatch to its end, or until now. A job that was stopped or has
 * expired may have waited after its last attempt, so the length of that attempt is not known.
 * @param {Job} job
 */
export function runTime({ state, started, finished }) {
  if (!started) return null;
  if (state === "ACTIVE") return h("strong", null, age((now() - Date.parse(started)) / 1000));
  return ["SUCCEEDED", "GIVEN_UP", "ERROR"].includes(state) &&
    duration((Date.parse(finished) - Date.parse(started)) / 1000);
}

/** @param {Owner[]} away */
export function missingOwners(away) {
  return away.map(({ name, unfinished }) => notice("warning",
    "The jobs of ", link(name, "/host", { name }), " are missing from this page. That node is ",
    "offline or does not answer.",
    unfinished !== null && ` It last had ${plural(unfinished, "unfinished job")}.`));
}

/** @param {Job} job */
export function named(job) {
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
    return ["The job was retried as ", link("a new job", "/job", { id }),
      job.parts ? ", after the jobs below it that did not succeed." : "."];
  };
  const disabled = job.parts && job.state === "SUCCEEDED"
    ? "The results of the job's parts were deleted when it succeeded."
    : "";
  const label = isWorkflowRoot(job) ? "Retry workflow" : "Retry";
  return actionButton({ label, subject: job.id, disabled, run });
}

/** @param {Job} root */
function stopWorkflowButton(root) {
  return actionButton({
    label: "Stop workflow", subject: root.id, kind: "danger",
    confirm: {
      title: "Stop the whole workflow?", label: "Stop the workflow", danger: true,
      body: h("p", null, "All unfinished jobs of the workflow ", named(root), " are stopped. ",
        "An active job stops when its handler returns. A retry of the workflow repeats only the ",
        "jobs that did not succeed."),
    },
    run: async () => {
      await post("/api/job/stop", { id: root.id });
      return "The workflow's unfinished jobs were asked to stop.";
    },
  });
}

/** @param {Job} job */
export function stopButton(job) {
  if (isWorkflowRoot(job) && unfinishedParts(job) > 0) return stopWorkflowButton(job);
  return actionButton({
    label: "Stop", subject: job.id, kind: "danger",
    disabled: job.stopping ? "The job has already been asked to stop." : "",
    confirm: {
      title: "Stop 1 job?", label: "Stop 1 job", danger: true,
      body: h("p", null, "The job ", named(job), " will not run again unless you retry it. ",
        "An active job stops when its handler returns.",
        job.parent && " The job's parent counts it as a part that did not succeed."),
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
      body: h("p", null, "The job ", named(job), " is deleted permanently, with its log.",
        isWorkflowRoot(job) && " Its workflow is stopped, and can no longer be retried."),
    },
    run: async () => {
      await post("/api/job/remove", { id: job.id });
      then?.();
      return "The job was removed.";
    },
  });
}
