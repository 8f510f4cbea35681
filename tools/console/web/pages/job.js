// One job: its timeline, log, parameters and result.

import { copyButton } from "../lib/actions.js";
import { h } from "../lib/dom.js";
import { count, duration, json, plural, sentence, size } from "../lib/format.js";
import { go, href } from "../lib/links.js";
import { shared } from "../lib/session.js";
import { block, chip, code, exactTime, jsonBlock, link, muted, relativeTime, text }
  from "../lib/text.js";
import {
  card, columns, empty, facts, loaded, notice, pageHeader, row, stateBadge, timeline, toneOf,
} from "../lib/ui.js";
import { changeButton } from "./job_changes.js";
import {
  hasFailed, isFinished, isWorkflowRoot, jobProgress, removeButton, retryButton, runTime,
  stopButton, stoppingBadge, waitsForParts, workerOf,
} from "./job_parts.js";
import { partCounts, workflowCard } from "./job_workflow.js";

/** @typedef {import("./job_parts.js").Job} Job */
/** @typedef {Record<string, string>} Names */
/** @typedef {Parameters<typeof timeline>[0]} Steps */

const PARENT = { label: "Jobs", href: href("/jobs") };

/** @type {Record<string, [string, import("../lib/ui.js").Tone]>} */
const OUTCOMES = {
  succeeded: ["Succeeded", "ok"],
  failed: ["Failed", "critical"],
  cancelled: ["Cancelled by its handler", "critical"],
  returned: ["Requeued", "neutral"],
  rerouted: ["Passed on to another worker", "warning"],
  lost: ["Lost its worker", "warning"],
  crashed: ["Lost its worker while it ran in isolation", "critical"],
  stopped: ["Stopped", "neutral"],
};
/** @type {Record<string, string>} */
const ENDINGS = {
  SUCCEEDED: "Succeeded", GIVEN_UP: "Given up", ERROR: "Finished with an error",
  EXPIRED: "Expired", STOPPED: "Stopped", DROPPED: "Dropped",
};

/** @param {Job} job @param {Names} names @returns {Steps} */
function deliverySteps(job, names) {
  return job.delivery_log.flatMap(({ node, worker, started, ended, outcome, error, counted }) => {
    /** @type {Steps} */
    const steps = [{
      time: exactTime(started), tone: "active",
      title: ["Sent to ", h("strong", null, text(worker ?? names[node] ?? node))],
    }];
    if (outcome === "active") return steps;
    const [words, tone] = OUTCOMES[outcome] ?? [outcome, "neutral"];
    const uncounted = !counted && outcome !== "succeeded" && outcome !== "stopped";
    return [...steps, {
      time: exactTime(ended), tone, detail: error && code(error),
      title: [
        words, ended && ` after ${duration((Date.parse(ended) - Date.parse(started)) / 1000)}`,
        uncounted && muted(" (not counted as an attempt)"),
      ],
    }];
  });
}

/**
 * A job that an old release has stored has only its errors and its last start.
 * @param {Job} job
 * @param {Names} names
 * @returns {Steps}
 */
function unrecordedSteps(job, names) {
  return [
    { time: "", title: muted("The owner node has no record of this job's deliveries.") },
    ...job.errors.map((error) => ({ time: "", title: "An attempt failed", detail: code(error) })),
    { time: exactTime(job.started), title: ["Last sent to ", text(workerOf(job, names))] },
  ];
}

/** @param {Job} job @param {Names} names */
function history(job, names) {
  const last = job.delivery_log[job.delivery_log.length - 1];
  /** @type {Steps} */
  const steps = [{
    time: exactTime(job.added), shape: "jobs",
    title: job.retry_of
      ? ["Added as a retry of ", link("an earlier job", "/job", { id: job.retry_of })]
      : ["Added", job.added_by &&
        [job.by_client ? " by a client of " : " by ", text(names[job.added_by])]],
  }];
  if (job.delivery_log_dropped > 0) {
    const dropped = plural(job.delivery_log_dropped, "earlier delivery", "earlier deliveries");
    steps.push({ time: "", title: muted(`The record leaves out ${dropped}.`) });
  }
  const unrecorded = !last && job.deliveries > job.delivery_log_dropped;
  steps.push(...(unrecorded ? unrecordedSteps(job, names) : deliverySteps(job, names)));
  if (waitsForParts(job)) {
    steps.push({ time: "now", shape: "waiting", title: "Waiting for its parts" });
  } else if (job.state === "DELAYED") {
    const title = ["Due ", relativeTime(job.not_before)];
    steps.push({ time: exactTime(job.not_before), shape: "waiting", title });
  } else if (job.state === "QUEUED") {
    steps.push({ time: "now", shape: "waiting", title: "Waiting for a worker" });
  } else if (isFinished(job) && last?.outcome !== job.state.toLowerCase()) {
    steps.push({
      time: exactTime(job.finished), tone: toneOf(job.state), title: ENDINGS[job.state],
      detail: job.state !== "SUCCEEDED" && job.error && job.error !== last?.error &&
        code(job.error),
    });
  }
  return timeline(steps);
}

/**
 * The trace ID from the header `traceparent`, as a link if the console has a trace URL.
 * @param {Job} job
 */
function trace(job) {
  const pattern = /^[0-9a-f]{2}-(?!0{32})([0-9a-f]{32})-[0-9a-f]{16}-[0-9a-f]{2}(-|$)/;
  const id = pattern.exec(job.headers.traceparent ?? "")?.[1];
  if (!id) return null;
  const address = shared.session.data?.trace_url?.replaceAll("{id}", id);
  const shown = address
    ? h("a", { href: address, target: "_blank", rel: "noreferrer" }, code(id))
    : code(id);
  return [shown, copyButton(id, "the trace ID")];
}

/** @param {Job} job @param {Names} names */
function details(job, names) {
  const owner = names[job.owner];
  const tags = job.tags.map((name) => chip(name, href("/tag", { name })));
  const limit = job.max_attempts === null ? "with no limit" : `of ${count(job.max_attempts)}`;
  return facts([
    ["ID", [code(job.id), copyButton(job.id, "the job ID")]],
    ["Topic", link(job.topic, "/jobs", { topic: job.topic })],
    ["Queue", link(job.queue, "/queue", { name: job.queue })],
    ["Workflow", job.workflow && job.workflow !== job.id &&
      link(`…${job.workflow.slice(-10)}`, "/job", { id: job.workflow })],
    ["Parent", job.parent && link(`…${job.parent.slice(-10)}`, "/job", { id: job.parent })],
    ["Parts", partCounts(job)],
    ["Tags", tags.length > 0 && row(tags)],
    ["Owner node", link(owner, "/host", { name: owner })],
    ["Worker", job.consumer && text(workerOf(job, names))],
    ["Run time", runTime(job)],
    ["Failed attempts", `${count(job.attempt - (job.state === "ACTIVE" ? 1 : 0))} ${limit}`],
    ["Crashes", job.crashes > 0 && count(job.crashes)],
    ["Priority", job.priority],
    ["Durability", job.level],
    ["Ordering key", job.key && link(job.key, "/jobs", { key: job.key })],
    ["Deduplication key", job.unique && code(job.unique)],
    ["Correlation ID", job.correlation_id && code(job.correlation_id)],
    ["Trace", trace(job)],
    ["Expires", job.expires && exactTime(job.expires)],
    ["Deadline", job.deadline && exactTime(job.deadline)],
    ["Payload", job.payload_bytes > 0 && size(job.payload_bytes)],
  ]);
}

/** @param {string} title @param {Record<string, unknown> | null} values */
function valuesCard(title, values) {
  const entries = Object.entries(values ?? {});
  return entries.length > 0 &&
    card({ title }, facts(entries.map(([name, value]) => [text(name), code(json(value))])));
}

/** @param {Job} job */
function logCard(job) {
  const note = job.log_dropped > 0 && `without ${plural(job.log_dropped, "earlier line")}`;
  const eta = job.progress?.eta && muted("ends ", relativeTime(job.progress.eta));
  const actions = job.progress && !waitsForParts(job) && [jobProgress(job), eta];
  return card({ title: "Log", note, actions },
    job.log.length > 0
      ? block(job.log.join("\n"), { label: "Log", follow: true })
      : empty("No log lines", "The lines that the job's handler logs appear here."));
}

/**
 * @param {{job: Job, names: Names}} answer
 * @param {import("../lib/poll.js").Poll<any>} [workflow]
 */
function content({ job, names }, workflow) {
  const actions = !isFinished(job) ? [
    !job.parts && changeButton("run_now", "Run now", job),
    changeButton("priority", "Set the priority", job),
    stopButton(job),
    changeButton("kill", "Kill", job),
  ] : [
    // The parts of a root that has expired keep running.
    isWorkflowRoot(job) && !job.retried_as && workflow?.data?.oldest && stopButton(job),
    !job.retried_as && retryButton(job, (id) => go("/job", { id })),
    removeButton(job, () => go(hasFailed(job) ? "/failures" : "/jobs")),
  ];
  return [
    pageHeader({
      title: job.title ?? job.topic, parent: PARENT, actions,
      badges: [stateBadge(job.state), stoppingBadge(job)],
    }),
    job.retried_as && notice("info",
      "This job was retried as ", link("a new job", "/job", { id: job.retried_as }), "."),
    job.why && notice("info", !job.kill_at && "The job is waiting: ", sentence(job.why)),
    job.probation && notice("warning",
      "The job has lost its worker twice and may be the cause, so it now runs in isolation."),
    workflow && workflowCard(job, workflow),
    columns(
      h("div.stack", null,
        card({ title: "Timeline" }, history(job, names)),
        job.result !== null && card({ title: "Result" }, jsonBlock(job.result, "Result"))),
      h("div.stack", null,
        valuesCard("Parameters", job.params),
        valuesCard("Checkpoint", job.kept),
        card({ title: "Details" }, details(job, names)))),
    job.traceback && card({ title: "Traceback", note: "of the last failed attempt" },
      block(job.traceback, { label: "Traceback" })),
    logCard(job),
  ];
}

/** @param {import("../lib/page.js").Page} page */
export default function job(page) {
  const id = page.param("id");
  // A finished job rarely changes, and its result can be large.
  const every = (/** @type {any} */ answer) => (answer && isFinished(answer.job) ? 10 : 1);
  /** @type {import("../lib/poll.js").Poll<any> | undefined} */
  let workflow;
  const onData = (/** @type {{job: Job}} */ answer) => {
    if (isWorkflowRoot(answer.job)) workflow ??= page.poll("/api/workflow", { id });
  };
  const found = page.poll("/api/job", { id }, { every, onData });
  const search = h("a.button", { href: href("/jobs", { id }) }, "Search for this ID");
  return () => [
    !found.data && pageHeader({ title: "Job", parent: PARENT, actions: found.error && search }),
    loaded(found, (answer) => content(answer, workflow)),
  ];
}
