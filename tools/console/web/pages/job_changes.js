// Changes many jobs at once. The console first selects the jobs, and the user confirms them. The
// page then sends the selected jobs back in batches, so no other job can change.

import { actionButton, button, confirm, toast, withProgress } from "../lib/actions.js";
import { ApiError, post } from "../lib/api.js";
import { h, redraw } from "../lib/dom.js";
import { count, plural, sentence } from "../lib/format.js";
import { recountAll } from "../lib/poll.js";
import { code, text } from "../lib/text.js";
import { facts, notice, row, stateName } from "../lib/ui.js";
import { FAILED_STATES, JOB_STATES, UNFINISHED_STATES, named } from "./job_parts.js";

/** @typedef {import("../lib/dom.js").Child} Child */
/** @typedef {{filter: Record<string, string>} | {ids: string[], name?: Child}} Scope */
/** @typedef {{batch: string, count: number, owner: string, precedes_others: boolean}} Batch */
/**
 * The answer of /api/jobs/select.
 * @typedef {{
 *   count: number, states: Record<string, number>, parents: number, more: boolean,
 *   refused: number, why: string, away: import("./job_parts.js").Owner[], batches: Batch[],
 * }} Selection
 */
/**
 * @typedef {object} Change
 * @property {string} ask The label of the button. JOBS stands for the jobs, here and in `done`.
 * @property {string} done
 * @property {string[]} states The states in which the change can apply.
 * @property {string[]} [usualStates] The states that a search of all states covers.
 * @property {string} applies To which jobs the change applies.
 * @property {string} effect
 * @property {string} [toParents] What happens to the workflows of selected parents.
 * @property {string} [toActive] What remains to happen to active jobs afterwards.
 * @property {boolean} [danger]
 * @property {string} [only] The word for the jobs that it picks from a search of all states.
 * @property {import("../lib/forms.js").Field} [field] What the user chooses. The first option is
 *   the default.
 */

const STOPS_LATER = "An active job stops when its handler returns.";
const STOPS_WORKFLOWS = "All unfinished jobs of their workflows are stopped too.";
/** @type {Record<string, string>} */
const PRIORITIES = { 9: "9 (highest)", 4: "4 (usual)", 0: "0 (lowest)" };

/** @param {string[][]} pairs */
function choices(pairs) {
  return pairs.map(([value, label]) => ({ value, label }));
}

/** @type {Record<string, Change>} */
export const CHANGES = {
  run_now: {
    ask: "Run JOBS now", done: "Ended the delay of JOBS", states: ["DELAYED"], only: "delayed",
    applies: "Only a delayed job can run now, and not a parent in a workflow.",
    effect: "The jobs become queued, and start as soon as a worker has room.",
  },
  priority: {
    ask: "Set the priority of JOBS", done: "Set the priority of JOBS",
    states: ["QUEUED", "DELAYED"],
    applies: "Only a queued or delayed job can get another priority.",
    effect: "A higher priority starts first. Jobs with the same ordering key keep their order.",
    field: {
      name: "priority", label: "New priority",
      options: choices([..."9876543210"].map((value) => [value, PRIORITIES[value] ?? value])),
    },
  },
  retry: {
    ask: "Retry JOBS", done: "Retried JOBS", usualStates: FAILED_STATES, only: "failed",
    states: JOB_STATES.filter((state) => !UNFINISHED_STATES.includes(state)),
    applies: "A job can be retried once, after it has finished.",
    effect: "Each job is added again as a new job.",
    toParents: "The jobs below them that did not succeed are retried too.",
  },
  stop: {
    ask: "Stop JOBS", done: "Stopped JOBS", states: UNFINISHED_STATES, danger: true,
    applies: "A job can be stopped once, before it has finished.",
    effect: "The jobs will not run again unless you retry them.",
    toParents: STOPS_WORKFLOWS, toActive: STOPS_LATER,
  },
  kill: {
    ask: "Kill JOBS", done: "Ordered the kill of JOBS", states: ["ACTIVE"], only: "active",
    applies: "Only an active job can be killed.", danger: true,
    effect: "A killed job has no chance to clean up, and will not run again unless you retry it. " +
      "Until the kill, the jobs are asked to stop.",
    toParents: STOPS_WORKFLOWS,
    field: {
      name: "kill_after", label: "Kill",
      options: choices([["0s", "At once"], ["10s", "After 10 s"], ["1m", "After 1 min"]]),
    },
  },
  remove: {
    ask: "Remove JOBS", done: "Removed JOBS", states: JOB_STATES, danger: true,
    applies: "A job that is gone cannot be removed.",
    effect: "Finished jobs are deleted permanently, with their results and logs. " +
      "Unfinished jobs become dropped.",
    toParents: STOPS_WORKFLOWS, toActive: STOPS_LATER,
  },
};

/** @type {Record<string, string>} */
export const FILTER_LABELS = {
  topic: "Topic", tag: "Tag", where: "Selector", queue: "Queue", worker: "Worker or host",
  key: "Ordering key", id: "ID or its end",
};

/** @param {string} phrase @param {string} jobs */
export function naming(phrase, jobs) {
  return phrase.replace("JOBS", jobs);
}

/** @param {Selection} selection */
function offlineOwners({ away }) {
  return away.length > 0 && [text(away.map(({ name }) => name).join(", ")),
    away.length === 1 ? " is offline or does not answer, so its" : " are offline, so their",
    " jobs are left out."];
}

/** @param {Selection} selection @returns {Child[]} */
function omissions(selection) {
  const { refused, why, more } = selection;
  return [
    offlineOwners(selection),
    refused > 0 && `Left out ${plural(refused, "job")} that could not be read: ${sentence(why)}`,
    more && `Further jobs match, but one action covers at most ${count(selection.count)} jobs.`,
  ].filter(Boolean);
}

/** @param {Change} change @param {Scope} scope @param {Selection} selection */
function description(change, scope, selection) {
  const { states, parents } = selection;
  const unfit = "ids" in scope ? scope.ids.length - selection.count - selection.refused : 0;
  const conditions = Object.entries("filter" in scope ? scope.filter : {})
    .filter(([name]) => name in FILTER_LABELS);
  const shares = JOB_STATES.filter((state) => states[state])
    .map((state) => `${count(states[state])} ${stateName(state).toLowerCase()}`);
  return [
    h("p", null, change.effect, states.ACTIVE > 0 && change.toActive && ` ${change.toActive}`),
    facts([
      "ids" in scope && scope.name ? ["Job", scope.name] : ["Jobs", shares.join(", ")],
      "filter" in scope && conditions.length === 0 && ["Queues", "All queues of the cluster"],
      ...conditions.map(([name, value]) =>
        /** @type {[Child, Child]} */ ([FILTER_LABELS[name], code(value)])),
    ]),
    parents > 0 && change.toParents && notice("warning",
      `This includes ${plural(parents, "parent")} in workflows. `, change.toParents),
    unfit > 0 && notice("info", `This leaves out ${plural(unfit, "job")}. `, change.applies),
    omissions(selection).map((line) => notice("warning", line)),
  ];
}

/**
 * Sends the batches, until the user cancels. After an error, the owner's other batches are skipped,
 * because each would wait for the same timeout. After an error about parents, all other batches are
 * skipped, because they could start those parents.
 * @param {Change} change
 * @param {object} parameters
 * @param {Selection} selection
 */
async function sendBatches(change, parameters, selection) {
  const sum = { count: 0, refused: 0, skipped: 0, why: "", problems: /** @type {Child[]} */ ([]) };
  let rest = selection.batches;
  let cancelled = false;
  const jobsIn = (/** @type {Batch[]} */ batches) =>
    batches.reduce((total, one) => total + one.count, 0);
  const report = () => row(
    `${naming(change.done, `${count(sum.count)} of ${plural(selection.count, "job")}`)}…`,
    rest.length > 0 && !cancelled && button("Cancel the rest", () => (cancelled = true)));
  await withProgress(report, async () => {
    for (; rest.length > 0 && !cancelled; redraw()) {
      const [{ batch, count: size, owner, precedes_others: hasParents }, ...others] = rest;
      rest = others;
      const more = rest.length > 0;
      try {
        const tally = await post("/api/jobs/change", { ...parameters, batch, more });
        sum.count += tally.count;
        sum.refused += tally.refused;
        sum.skipped += tally.skipped;
        sum.why ||= tally.why;
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        const unknown = error.status === 0 || error.code === "OutcomeUnknown" ? size : 0;
        const remaining = rest.filter((one) => one.owner !== owner && !hasParents);
        const left = size - unknown + jobsIn(rest) - jobsIn(remaining);
        rest = remaining;
        sum.problems.push(["At ", text(owner), ", ", [
          unknown > 0 && `${plural(unknown, "job")} may have changed`,
          left > 0 && `${plural(left, "job")} did not change`,
        ].filter(Boolean).join(", and "), ": ", sentence(error.message)]);
      }
    }
  });
  if (rest.length > 0) {
    sum.problems.push(`You cancelled the rest, so ${plural(jobsIn(rest), "job")} did not change.`);
    recountAll(); // Only the last batch makes the console renew its answers.
  }
  return sum;
}

/**
 * Asks, changes the jobs, and reports the outcome. Call this from the `run` of an `actionButton()`.
 * @param {string} action A key of CHANGES.
 * @param {Scope} scope
 * @param {() => void} [confirmed] Runs when the user has confirmed the change.
 */
export async function changeJobs(action, scope, confirmed) {
  const change = CHANGES[action];
  const given = Object.entries("filter" in scope ? scope.filter : {}).filter(([, value]) => value);
  const filter = Object.fromEntries(given);
  const page = location.hash;
  /** @type {Selection} */
  const selection = await withProgress(() => "Counting the jobs…", () => post("/api/jobs/select",
    { action, ...("ids" in scope ? { ids: scope.ids.join(",") } : filter) }));
  if (location.hash !== page) return;
  const paragraphs = (/** @type {Child[]} */ lines) =>
    lines.filter(Boolean).map((line) => h("p", null, line));
  if (selection.count === 0) {
    const nothing = `No job was changed. ${change.applies}`;
    toast("warning", paragraphs([nothing, ...omissions(selection)]));
    return;
  }
  const label = naming(change.ask, plural(selection.count, "job"));
  const { field } = change;
  const values = await confirm({
    title: `${label}?`, label, danger: change.danger, fields: field && [field],
    values: field && { [field.name]: field.options?.[0].value ?? "" },
    body: description(change, "ids" in scope ? scope : { filter }, selection),
  });
  if (!values) return;
  confirmed?.();
  const sum = await sendBatches(change, { action, ...filter, ...values }, selection);
  const problems = [
    sum.skipped > 0 && `Skipped ${plural(sum.skipped, "job")} that had changed or moved meanwhile.`,
    sum.refused > 0 && `${plural(sum.refused, "job")} could not be changed: ${sentence(sum.why)}`,
    ...sum.problems, ...omissions(selection),
  ].filter(Boolean);
  const share = sum.count === selection.count ? "" : `${count(sum.count)} of `;
  toast(problems.length > 0 ? "critical" : "ok", paragraphs([
    sum.count > 0 && [`${naming(change.done, share + plural(selection.count, "job"))}.`,
      selection.states.ACTIVE > 0 && change.toActive && ` ${change.toActive}`],
    ...problems,
  ]));
}

/**
 * @param {string} action A key of CHANGES.
 * @param {string} label
 * @param {import("./job_parts.js").Job} job
 */
export function changeButton(action, label, job) {
  const { states, danger } = CHANGES[action];
  return states.includes(job.state) && actionButton({
    label, subject: job.id, kind: danger ? "danger" : undefined,
    run: () => changeJobs(action, { ids: [job.id], name: named(job) }),
  });
}
