// What the list of queues and the page of one queue share.

import { actionButton } from "../lib/actions.js";
import { post } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { NONE, age, duration } from "../lib/format.js";
import { figure, muted } from "../lib/text.js";
import { badge, stateBadge } from "../lib/ui.js";

/**
 * A queue, or a part of one, as `headrace queue show --json` prints it.
 * @typedef {Record<string, any>} Figures
 */

/** @param {Figures} queue */
export function queueBadges({ options, unconsumed }) {
  return [
    options.suspended && stateBadge("suspended"),
    options.draining && stateBadge("draining"),
    unconsumed > 0 && badge("No worker", "warning"),
  ];
}

/** @param {{count: number, p50: number}} timing */
export function median(timing) {
  return timing.count > 0 ? duration(timing.p50) : muted(NONE);
}

/** @type {import("../lib/table.js").Column<Figures>[]} */
export const FIGURE_COLUMNS = [
  { title: "Queued", kind: "number", cell: (part) => figure(part.queued) },
  { title: "Delayed", kind: "number", cell: (part) => figure(part.delayed) },
  { title: "Active", kind: "number", cell: (part) => figure(part.active) },
  {
    title: "Oldest queued", kind: "number",
    cell: ({ oldest }) => (oldest === null ? muted(NONE) : age(oldest)),
  },
  { title: "Median wait", kind: "number", optional: true, cell: (part) => median(part.wait) },
  { title: "Median run", kind: "number", optional: true, cell: (part) => median(part.run) },
  { title: "Succeeded", kind: "number", cell: (part) => figure(part.succeeded) },
];

/** @param {string} name @returns {import("../lib/actions.js").Action} */
export function resumeQueue(name) {
  const run = async () => {
    await post("/api/queue/resume", { name });
    return `Resumed the queue ${name}.`;
  };
  return { label: "Resume", subject: name, run };
}

/** @param {Figures} queue */
export function suspendButton({ name, options }) {
  if (options.suspended || options.draining) return actionButton(resumeQueue(name));
  return actionButton({
    label: "Suspend", subject: name,
    confirm: {
      title: `Suspend the queue ${name}?`, label: "Suspend the queue",
      body: h("p", null, "The queue starts no jobs until you resume it. Started jobs continue."),
    },
    run: async () => {
      await post("/api/queue/suspend", { name });
      return `Suspended the queue ${name}.`;
    },
  });
}
