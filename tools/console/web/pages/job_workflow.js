// What the page of a job shows about the job's workflow.

import { answerAge } from "../lib/actions.js";
import { h } from "../lib/dom.js";
import { count, sentence } from "../lib/format.js";
import { href } from "../lib/links.js";
import { table } from "../lib/table.js";
import { link, muted } from "../lib/text.js";
import { card, empty, loaded, notice, stateName } from "../lib/ui.js";
import { JOB_STATES, isFinished, missingOwners, unfinishedParts } from "./job_parts.js";

/** @typedef {import("./job_parts.js").Job} Job */
/** @typedef {{topic: string | null, states: Record<string, number>}} TopicCounts */

/** @param {Job} job */
export function partCounts(job) {
  const { parts } = job;
  const open = unfinishedParts(job);
  return parts && [
    `${count(parts.succeeded)} succeeded, ${count(parts.unsuccessful)} did not succeed, `,
    `${count(open)} unfinished`, open > 0 && isFinished(job) && " when this job ended",
  ];
}

/** @param {TopicCounts[]} topics @param {string} tag */
function countsTable(topics, tag) {
  /** @type {import("../lib/table.js").Column<TopicCounts>[]} */
  const stateColumns = JOB_STATES
    .filter((state) => topics.some(({ states }) => states[state]))
    .map((state) => ({
      title: stateName(state), kind: "number",
      cell: ({ topic, states }) => (states[state]
        ? link(count(states[state]), "/jobs", { tag, topic, state: state.toLowerCase() })
        : muted("0")),
    }));
  return table({
    label: "Jobs of the workflow", rows: topics, key: ({ topic }) => topic ?? "",
    empty: empty("No jobs", "The workflow's jobs have left the history."),
    columns: [
      {
        title: "Topic",
        cell: ({ topic }) => (topic ? link(topic, "/jobs", { tag, topic }) : muted("Other topics")),
      },
      ...stateColumns,
    ],
  });
}

/**
 * @param {Job} root
 * @param {import("../lib/poll.js").Poll<any>} workflow A poll of /api/workflow.
 */
export function workflowCard(root, workflow) {
  const tag = `workflow:${root.workflow}`;
  const { oldest, why, away } = workflow.data ?? {};
  return [
    missingOwners(away ?? []),
    why && (oldest
      ? notice("info", "The oldest unfinished part is ",
        link(oldest.topic, "/job", { id: oldest.id }), ": ", sentence(why))
      : notice("warning", sentence(why))),
    card({
      title: "Workflow", note: "without the jobs that were retried or have left the history",
      actions: [
        answerAge(workflow), h("a.button", { href: href("/tag", { name: tag }) }, "Progress"),
      ],
    }, loaded(workflow, ({ topics }) => countsTable(topics, tag))),
  ];
}
