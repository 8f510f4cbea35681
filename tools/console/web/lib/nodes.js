// The nodes of /api/cluster, their consumers' windows and the flows between the nodes. The pages
// Cluster and Host share these parts.

import { actionButton } from "./actions.js";
import { post } from "./api.js";
import { h } from "./dom.js";
import { count, plural, rate } from "./format.js";
import { table } from "./table.js";
import { chip, link, muted, text } from "./text.js";
import { disclosure, empty, meter, notice, row } from "./ui.js";

/** @typedef {import("./session.js").Status} Status */
/**
 * @typedef {object} Consumer
 * @property {number} number
 * @property {string} topics
 * @property {number} slots
 * @property {number} held
 * @property {number} running
 * @property {number} lwm
 * @property {number} hwm
 */
/**
 * @typedef {object} ClusterNode
 * @property {string} id
 * @property {string} host
 * @property {string} display_name
 * @property {string} state
 * @property {string | null} version
 * @property {string} endpoint
 * @property {Record<string, string>} tags
 * @property {boolean} has_store
 * @property {boolean} leaf
 * @property {boolean} draining
 * @property {number | null} round_trip
 * @property {Consumer[] | null} consumers
 */
/** @typedef {"jobs" | "moved_jobs" | "events" | "durable_events" | "dropped"} FlowKind */
/** @typedef {{from: string, to: string} & Record<FlowKind, number>} Link */
/** @typedef {{id: string, name: string, reason: string, message: string}} Missing */
/**
 * @typedef {{
 *   node: string, nodes: ClusterNode[], unlisted_leaves: number, links: Link[], missing: Missing[],
 * }} Cluster
 */

const MOST_FLOW_ROWS = 50;
const MOST_MISSING_SHOWN = 3;

/** @type {Record<FlowKind, string>} */
export const FLOW_NAMES = {
  jobs: "Jobs",
  moved_jobs: "Moved jobs",
  events: "Events",
  durable_events: "Durable events",
  dropped: "Dropped events",
};

export const FLOW_KINDS = /** @type {FlowKind[]} */ (Object.keys(FLOW_NAMES));

/**
 * The nodes worth showing. Programs that have exited own nothing, so they are left out.
 * @param {Cluster} cluster
 */
export function presentNodes(cluster) {
  return cluster.nodes.filter((node) => node.has_store || node.state !== "left");
}

/**
 * The state of a node for `stateBadge()`, with what the status knows about the node.
 * @param {ClusterNode} node
 * @param {Status | undefined} status
 */
export function stateOfNode(node, status) {
  const has = (/** @type {string} */ code) =>
    status?.troubles.some((one) => one.code === code && one.subject === node.display_name);
  if (node.state !== "alive" && node.state !== "suspect") return node.state;
  if (has("node.silent")) return "silent";
  if (has("worker.paused")) return "paused";
  return node.state === "alive" ? "up" : node.state;
}

/**
 * The slots of these hosts. If they have both threads and async slots, each kind gets an entry,
 * because a job can use only one kind.
 * @param {import("./session.js").HostStatus[]} hosts
 */
export function slotKinds(hosts) {
  const sum = (/** @type {"running" | "slots" | "async_running" | "async_slots"} */ key) =>
    hosts.reduce((total, host) => total + (host[key] ?? 0), 0);
  const [running, slots] = [sum("running"), sum("slots")];
  const shared = { running: sum("async_running"), slots: sum("async_slots"), noun: "async slot" };
  const kinds = shared.slots === 0 || shared.slots === slots
    ? [{ running, slots, noun: "slot" }]
    : [{ running: running - shared.running, slots: slots - shared.slots, noun: "thread" }, shared];
  return kinds.map((kind) => ({
    ...kind,
    total: `of ${kinds.length > 1 ? plural(kind.slots, kind.noun) : count(kind.slots)}`,
    label: `${count(kind.running)} of ${plural(kind.slots, kind.noun)} busy`,
  }));
}

/** @param {import("./session.js").HostStatus[]} hosts */
export function busySlots(hosts) {
  return slotKinds(hosts).map(({ label }) => label).join(", ");
}

/**
 * A bar up to the high watermark, with a line at the low watermark.
 * @param {Consumer} consumer
 */
export function windowMeter({ held, running, slots, lwm, hwm }) {
  return meter({
    label: `Holds ${plural(held, "job")}, and runs ${count(running)} in ${plural(slots, "slot")}.` +
      ` Low watermark ${count(lwm)}, high watermark ${count(hwm)}.`,
    max: hwm,
    parts: [{ value: running }, { value: held - running, tone: "neutral" }],
    marks: [lwm],
  });
}

/**
 * The tags of a node as chips. The tag that names its host is left out.
 * @param {ClusterNode} node
 */
export function tagChips(node) {
  const tags = Object.entries(node.tags).filter(([name]) => name !== "headrace.host");
  return tags.length > 0 && row(tags.map(([name, value]) => chip(`${name}=${value}`)));
}

/** @param {import("./session.js").HostStatus} host */
export function hasOnlyLeaves({ id, leaves }) {
  return !id && leaves > 0;
}

/** @param {number} leaves */
export function countOfLeaves(leaves) {
  return `${count(leaves)} ${leaves === 1 ? "leaf" : "leaves"}`;
}

/**
 * Says which nodes the figures lack.
 * @param {Missing[]} missing
 */
export function missingNodes(missing) {
  const lines = missing.map(({ id, message }) => h("p", { key: id }, text(message)));
  return missing.length > 0 && notice("warning", missing.length <= MOST_MISSING_SHOWN
    ? lines
    : disclosure(`The figures of ${plural(missing.length, "node")} are missing.`, lines));
}

/**
 * @param {Link[]} links
 * @param {ClusterNode[]} nodes
 * @param {boolean} complete Whether all nodes have reported their links.
 */
export function flowTable(links, nodes, complete) {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const total = (/** @type {Link} */ one) => FLOW_KINDS.reduce((sum, kind) => sum + one[kind], 0);
  const name = (/** @type {string} */ id) => byId.get(id)?.display_name ?? id;
  const end = (/** @type {string} */ id) => link(name(id), "/host", { name: byId.get(id)?.host });
  // Rows that are sorted by rate would jump at each update.
  const rows = [...links].sort((a, b) => b.dropped - a.dropped || total(b) - total(a))
    .slice(0, MOST_FLOW_ROWS)
    .sort((a, b) =>
      name(a.from).localeCompare(name(b.from)) || name(a.to).localeCompare(name(b.to)));
  return [
    table({
      label: "Flows",
      rows,
      key: ({ from, to }) => `${from} ${to}`,
      columns: [
        {
          title: "From and to",
          cell: ({ from, to }) =>
            [end(from), from === to ? muted(" to itself") : [muted(" to "), end(to)]],
        },
        ...FLOW_KINDS.filter((kind) => rows.some((one) => one[kind] > 0)).map((kind) => ({
          title: FLOW_NAMES[kind],
          kind: /** @type {const} */ ("number"),
          cell: (/** @type {Link} */ one) => one[kind] > 0 &&
            h("span", { class: kind === "dropped" && "toned critical" }, rate(one[kind])),
        })),
      ],
      empty: empty(complete ? "No traffic" : "No traffic is known",
        "Jobs and events appear here while they travel between nodes."),
    }),
    links.length > rows.length &&
      h("p.muted", null, `These are the ${rows.length} busiest of ${count(links.length)} links.`),
  ];
}

/**
 * Offers to drain a host that takes jobs, and to resume a host that is drained or paused.
 * @param {string} name
 * @param {Status | undefined} status
 * @param {Cluster | undefined} cluster
 */
export function hostButtons(name, status, cluster) {
  const rows = status?.hosts.filter((host) => host.name === name) ?? [];
  const drained = rows.some((host) => host.draining) || isDrained(name, cluster);
  const paused = rows.some((host) => host.paused_workers);
  return [
    (drained || paused) && actionButton(resumeHost(name)),
    !drained && actionButton(drainHost(name)),
  ];
}

/** @param {string} name @returns {import("./actions.js").Action} */
export function resumeHost(name) {
  const run = async () => {
    await post("/api/host/resume", { name });
    return [text(name), " takes jobs again."];
  };
  return { label: "Resume", subject: name, run };
}

/** @param {string} name @returns {import("./actions.js").Action} */
export function drainHost(name) {
  const run = async () => {
    const { jobs } = await post("/api/host/drain", { name });
    return [text(name), " takes no new jobs.",
      jobs > 0 && ` It still runs ${plural(jobs, "job")}.`];
  };
  const confirm = {
    title: `Drain ${name}?`,
    body: "The host's daemon and workers get no new jobs. Jobs that have started continue. The " +
      "host stays drained through restarts, until you resume it.",
    label: "Drain the host",
  };
  return { label: "Drain", subject: name, run, confirm };
}

/** @param {string} host @param {Cluster | undefined} cluster */
export function isDrained(host, cluster) {
  return cluster?.nodes.some((node) => node.host === host && node.draining) ?? false;
}
