// The table of jobs that the search and the page of a tag show.

import { h } from "../lib/dom.js";
import { table } from "../lib/table.js";
import { clipped, link, muted, relativeTime, text } from "../lib/text.js";
import { badge, stateBadge } from "../lib/ui.js";
import { changeButton } from "./job_changes.js";
import {
  hasFailed, isFinished, jobCell, jobProgress, retryButton, runTime, stopButton, stoppingBadge,
  waitsForParts, workerOf,
} from "./job_parts.js";

/** @typedef {import("./job_parts.js").Job} Job */

const USUAL_PRIORITY = 4;

/**
 * A list offers the kill once the job has been asked to stop.
 * @param {Job} job
 */
export function stopOrKillButton(job) {
  return (job.stopping && changeButton("kill", "Kill", job)) || stopButton(job);
}

/** @param {Job} job */
function latestNews(job) {
  if (job.state === "ACTIVE") {
    const line = job.log[job.log.length - 1];
    return [jobProgress(job), line && muted(clipped(line))];
  }
  if (waitsForParts(job)) return [jobProgress(job), muted("Waiting for its parts")];
  if (job.state === "DELAYED" && !job.error) return muted("Due ", relativeTime(job.not_before));
  if (job.state === "SUCCEEDED") return muted("Finished ", relativeTime(job.finished));
  return job.error ? clipped(job.error) : job.why && muted(clipped(job.why));
}

/**
 * @param {{jobs: Job[], names: Record<string, string>}} answer From /api/jobs.
 * @param {import("../lib/dom.js").Child} empty
 * @param {Set<string>} [ticked] The IDs of the ticked jobs, if the rows can be ticked.
 */
export function jobTable({ jobs, names }, empty, ticked) {
  return table({
    label: "Jobs", rows: jobs, key: (job) => job.id, empty,
    ticks: ticked && { keys: ticked, name: (job) => `job …${job.id.slice(-10)}` },
    columns: [
      { title: "Job", cell: jobCell },
      {
        title: "State",
        cell: (job) => [
          stateBadge(job.state), " ", job.retried_as && badge("Retried"), stoppingBadge(job),
          !isFinished(job) && job.priority !== USUAL_PRIORITY &&
            h("div.muted.small", null, `Priority ${job.priority}`),
        ],
      },
      {
        title: "Queue", optional: true,
        cell: ({ queue }) => link(queue, "/queue", { name: queue }),
      },
      { title: "Worker", cell: (job) => job.consumer && text(workerOf(job, names)) },
      { title: "Added", cell: (job) => relativeTime(job.added) },
      { title: "Run time", kind: "number", cell: runTime },
      { title: "Progress or error", kind: "text", cell: latestNews },
      {
        title: "Actions", kind: "actions",
        cell: (job) => (isFinished(job)
          ? hasFailed(job) && !job.retried_as && retryButton(job)
          : stopOrKillButton(job)),
      },
    ],
  });
}
