// The buttons for the remedies of troubles. Each button is derived from the remedy's command, so it
// does what that command does. A command with any unknown word gets no button.

import { actionButton, confirm } from "../lib/actions.js";
import { ApiError, get } from "../lib/api.js";
import { drainHost, resumeHost } from "../lib/nodes.js";
import { deadLetterActions } from "./durable-rows.js";
import { destinationsOf, startSending, switchDelivery } from "./durable.js";
import { changeJobs } from "./job_changes.js";
import { editLimits } from "./queue_limits.js";
import { resumeQueue } from "./queue_parts.js";

/** @typedef {import("../lib/actions.js").Action} Action */

// One word for a shell, which is either plain or in single quotes.
const WORD = String.raw`((?:[^ '\\]|'[^']*'|\\')+)`;

/** @param {string} word */
function unquoted(word) {
  return word.replace(/\\'|'([^']*)'/g, (_, inside) => inside ?? "'");
}

/** @param {string} message */
function gone(message) {
  return new ApiError(404, "NotFound", message);
}

/**
 * Returns the entry of /api/durable for a node, which the commands name by its endpoint.
 * @param {string} endpoint
 */
async function outboxAt(endpoint) {
  /** @type {{nodes: any[]}[]} */
  const [cluster, durable] = await Promise.all([get("/api/cluster"), get("/api/durable")]);
  const found = durable.nodes.find(({ node, outbox }) =>
    outbox && cluster.nodes.some((one) => one.id === node && one.endpoint === endpoint));
  if (!found) throw gone(`The node at ${endpoint} does not answer, so nothing was changed.`);
  return found;
}

/**
 * Looks the destination up when the button is pressed, so that a question has its present count.
 * @param {string} verb
 * @param {string} name
 * @param {string} endpoint
 */
async function changeDestination(verb, name, endpoint) {
  const found = destinationsOf([await outboxAt(endpoint)]).filter(({ label }) => label === name);
  if (found.length !== 1) throw gone(`Choose the destination ${name} on the page Durable events.`);
  const [one] = found;
  if (verb === "resume") return switchDelivery(one, verb).run();
  if (one.dead === 0) return "No dead letters are left.";
  const action = deadLetterActions(one, { count: one.dead })[verb === "retry" ? verb : "discard"];
  const values = action.confirm && await confirm(action.confirm);
  return values && action.run(values);
}

/** @param {string} label @param {Action["run"]} run @param {boolean} [danger] @returns {Action} */
function action(label, run, danger = false) {
  return { label, run, kind: danger ? "danger" : undefined };
}

/** @param {Record<string, string>} filter */
function failed(filter) {
  return { filter: { state: "failed", retried: "false", ...filter } };
}

/** @type {Record<string, (...words: string[]) => Action>} */
const ACTIONS = {
  "queue resume WORD": (name) => ({ ...resumeQueue(name), label: "Resume the queue" }),
  "queue set WORD max_length=(\\d+)": (name, length) => editLimits(name, { max_length: length }),
  "host resume WORD": (name) => ({ ...resumeHost(name), label: "Resume the host" }),
  "host drain WORD": (name) => ({ ...drainHost(name), label: "Drain the host" }),
  "job retry --failed --(queue|worker) WORD --everywhere": (field, name) =>
    action("Retry the jobs", () => changeJobs("retry", failed({ [field]: name }))),
  "job remove --failed --queue WORD --everywhere": (queue) =>
    action("Remove the jobs", () => changeJobs("remove", failed({ queue })), true),
  "job stop((?: [0-9a-f]{32})+)": (ids) =>
    action("Stop the jobs", () => changeJobs("stop", { ids: ids.trim().split(" ") }), true),
  "outbox retry WORD --node WORD": (name, node) =>
    action("Retry the events", () => changeDestination("retry", name, node)),
  "outbox discard WORD --node WORD": (name, node) =>
    action("Discard the events", () => changeDestination("discard", name, node), true),
  "outbox resume WORD --node WORD": (name, node) =>
    action("Resume delivery", () => changeDestination("resume", name, node)),
  "outbox start --node WORD": (node) =>
    action("Start sending", async () => startSending(await outboxAt(node)).run()),
};

// A further --node names only the node through which a command reaches the cluster.
const COMMANDS = Object.entries(ACTIONS).map(([words, make]) =>
  ({ pattern: new RegExp(`^headrace ${words}(?: --node WORD)?$`.replaceAll("WORD", WORD)), make }));

/**
 * Returns the button that does what the command does, or null if the console has no such action.
 * @param {string} command
 */
export function remedyButton(command) {
  for (const { pattern, make } of COMMANDS) {
    const words = pattern.exec(command)?.slice(1).map((word) => unquoted(word ?? ""));
    if (words) return actionButton({ ...make(...words), subject: command });
  }
  return null;
}
