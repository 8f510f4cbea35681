// The dialog that edits the limits of a queue.

import { confirm } from "../lib/actions.js";
import { ApiError, get, post } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { json, sentence } from "../lib/format.js";
import { notice } from "../lib/ui.js";

/** @typedef {import("../lib/actions.js").Values} Values */

// The labels are the options' names, which the manual and the command line use too.
const FIELDS = [
  ["concurrency", "unlimited", "Jobs at once on all nodes"],
  ["parallel", "unlimited", "Jobs at once on each node, such as 4 or 50%"],
  ["rate", "unlimited", "Starts per time, such as 10/s or 5/10m"],
  ["max_length", "unlimited", "The most jobs that may wait"],
  ["hwm", "none", "The most jobs that a consumer holds"],
  ["lwm", "none", "A consumer gets more when it holds this few"],
  ["time_limit", "none", "An attempt fails after this long, such as 10m"],
  ["soft_time_limit", "none", "The handler is asked to stop after this long"],
  ["max_attempts", "10", "Failed attempts before giving up"],
].map(([name, placeholder, hint]) => ({ name, label: name, placeholder, hint }));

/**
 * Asks until the queue accepts the limits. Only the changed fields are sent, so that the dialog
 * does not undo what somebody else changes meanwhile.
 * @param {string} name
 * @param {Values} proposed
 */
async function edit(name, proposed) {
  const { options } = await get("/api/queue", { name });
  const before = Object.fromEntries(FIELDS.map(({ name: limit }) => {
    const value = options[limit] ?? "";
    return [limit, typeof value === "string" ? value : json(value)];
  }));
  let values = { ...before, ...proposed };
  for (let problem = ""; ;) {
    const typed = await confirm({
      title: `Limits of the queue ${name}`, label: "Save the limits", fields: FIELDS, values,
      body: [
        problem && h("div", { role: "alert" }, notice("critical", sentence(problem))),
        options.overflow === "drop_oldest" && notice("warning",
          "A lower max_length drops the oldest queued jobs, because overflow is drop_oldest."),
        h("p", null, "A change applies at once. An empty field means the default."),
      ],
    });
    if (!typed) return undefined;
    values = typed;
    const changes = Object.entries(typed).filter(([limit, value]) => value !== before[limit])
      .map(([limit, value]) => [limit, value || "default"]);
    if (changes.length === 0) return "No limit was changed.";
    try {
      await post("/api/queue/limits", { name, ...Object.fromEntries(changes) });
      return `Changed the queue ${name}: ${changes.map((pair) => pair.join("=")).join(", ")}.`;
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== 400) throw error;
      problem = error.message;
    }
  }
}

/**
 * @param {string} name
 * @param {Values} [proposed] Values that replace the queue's own in the dialog.
 * @returns {import("../lib/actions.js").Action}
 */
export function editLimits(name, proposed = {}) {
  return { label: "Edit limits", subject: name, run: () => edit(name, proposed) };
}
