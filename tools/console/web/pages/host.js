// The page of one host: its troubles, its active jobs, its nodes, and what is at stake if it is
// offline. The node of a replica set gets the same page, without the parts about a machine.

import { h } from "../lib/dom.js";
import { NONE, age, count, duration, plural, sentence, size } from "../lib/format.js";
import { href } from "../lib/links.js";
import {
  flowTable, hostButtons, isDrained, missingNodes, presentNodes, slotKinds, stateOfNode, tagChips,
  windowMeter,
} from "../lib/nodes.js";
import { Pager } from "../lib/pager.js";
import { replicaSets } from "../lib/replicas.js";
import { table } from "../lib/table.js";
import { clipped, code, link, muted, text } from "../lib/text.js";
import {
  card, empty, facts, loaded, notice, pageHeader, row, stateBadge, stats,
} from "../lib/ui.js";
import { jobCell, jobProgress, missingOwners, runTime } from "./job_parts.js";
import { stopOrKillButton } from "./job_table.js";
import { troubleItem } from "./troubles.js";

/** @typedef {import("../lib/nodes.js").Cluster} Cluster */
/** @typedef {import("../lib/nodes.js").ClusterNode} ClusterNode */
/** @typedef {import("../lib/session.js").HostStatus} HostStatus */
/** @typedef {import("../lib/session.js").Status} Status */
/** @typedef {import("./job_parts.js").Job} Job */
/**
 * @typedef {object} Losses
 * @property {string} id
 * @property {number | null} unfinished
 * @property {Record<string, number>} queues
 * @property {string[]} home_of
 * @property {number} durable_events
 */
/**
 * @typedef {object} Active
 * @property {Job[]} jobs
 * @property {boolean} more
 * @property {import("./job_parts.js").Owner[]} away
 */
/** @typedef {{host: string, active: Active | null, at_stake: Losses[], missing: string[]}} Host */

const MOST_TROUBLES = 10;

/** @param {HostStatus} host @param {Status} status */
function figures(host, status) {
  const trouble = (/** @type {string} */ code) =>
    status.troubles.some((one) => one.code === code && one.subject === host.name);
  return stats([
    ...slotKinds([host]).map(({ running, slots, noun }) => ({
      label: `Busy ${noun}s`,
      value: count(host.slots === null ? null : running),
      note: host.slots === null ? "Not all nodes report" : `of ${count(slots)}`,
    })),
    {
      label: "Workers",
      value: count(host.workers),
      note: Boolean(host.paused_workers) && `${count(host.paused_workers)} paused`,
      tone: host.paused_workers ? "critical" : undefined,
    },
    host.has_store && {
      label: "Unfinished jobs",
      value: count(host.owns),
      note: host.last_known ? "owned, as last reported" : "owned by this host",
    },
    host.has_store && {
      label: "Disk free",
      value: size(host.disk_free),
      note: host.disk_size !== null && `of ${size(host.disk_size)}`,
      tone: trouble("disk.full") ? "critical" : trouble("disk.low") ? "warning" : undefined,
    },
    host.has_store && {
      label: "Last backup",
      value: host.backup_age === null ? NONE : `${age(host.backup_age)} ago`,
      note: host.backup_age === null && "No backup is known",
    },
  ]);
}

/** @param {Losses} losses */
function atStake({ id, unfinished, queues, home_of: homeOf, durable_events: events }) {
  const queueLink = (/** @type {string} */ name) => link(name, "/queue", { name });
  return card({ key: id, title: "At stake", note: "As the host last reported." },
    h("p", null, unfinished === 0 ? "This host owned no unfinished jobs." : [
      h("strong", null, unfinished === null
        ? "An unknown number of unfinished jobs"
        : plural(unfinished, "unfinished job")),
      " will wait until this host returns. If its disk is lost, so is every job since its last " +
      "backup. Only the host itself can list its jobs."]),
    (homeOf.length > 0 || events > 0) && facts([
      homeOf.length > 0 && ["Stalled cluster queues", row(homeOf.map(queueLink))],
      events > 0 && ["Waiting durable events", link(`At least ${count(events)}`, "/durable")],
    ]),
    Object.keys(queues).length > 0 && table({
      label: "Jobs at stake",
      rows: Object.entries(queues),
      key: ([queue]) => queue,
      columns: [
        { title: "Queue", cell: ([queue]) => queueLink(queue) },
        { title: "Unfinished jobs", kind: "number", cell: ([, jobs]) => count(jobs) },
      ],
    }));
}

/** @param {Host} host @param {ClusterNode[]} nodes */
function activeJobs({ host, active }, nodes) {
  const search = { state: "ACTIVE", worker: host };
  const prefetched =
    nodes.some(({ consumers }) => consumers?.some((one) => one.held > one.running));
  const worker = (/** @type {Job} */ { consumer }) =>
    text(nodes.find(({ id }) => id === consumer)?.display_name ?? host);
  return card({
    title: "Active jobs",
    note: prefetched && "Some of these jobs are prefetched, and wait for a slot.",
    actions: h("a.button", { href: href("/failures", { worker: host }) }, "Failures on this host"),
  },
  active && missingOwners(active.away.filter(({ name }) => name !== host)),
  !active ? empty("Not known") : table({
    label: "Active jobs",
    rows: active.jobs,
    key: ({ id }) => id,
    columns: [
      { title: "Job", cell: jobCell },
      { title: "Worker", cell: worker },
      { title: "Run time", kind: "number", cell: runTime },
      { title: "Progress", cell: jobProgress },
      { title: "Last log line", kind: "text", cell: ({ log }) => log.map(clipped) },
      { title: "Actions", kind: "actions", cell: stopOrKillButton },
    ],
    empty: empty("No active jobs", "Jobs appear here while the host's nodes run them."),
  }),
  active?.more && h("p.muted", null, `These are the oldest ${active.jobs.length} jobs. `,
    link("Search all active jobs of this host", "/jobs", search), "."));
}

/** @param {ClusterNode[]} nodes @param {Pager} pager */
function consumerTable(nodes, pager) {
  const known = nodes.every(({ consumers, state }) => consumers || state !== "alive");
  return pager.table(({ node, topics }) => `${node.display_name} ${topics}`, {
    label: "Consumers",
    rows: nodes.flatMap((node) => (node.consumers ?? []).map((one) => ({ ...one, node }))),
    key: ({ node, number }) => `${node.id} ${number}`,
    columns: [
      { title: "Topics", cell: ({ topics }) => text(topics) },
      { title: "Node", cell: ({ node }) => text(node.display_name) },
      {
        title: "Busy slots",
        kind: "number",
        cell: ({ running, slots }) => [count(running), muted(` of ${count(slots)}`)],
      },
      { title: "Held", kind: "number", cell: ({ held }) => count(held) },
      {
        title: "Watermarks",
        kind: "number",
        cell: ({ lwm, hwm }) => `${count(lwm)} to ${count(hwm)}`,
      },
      { title: "Window", kind: "text", cell: windowMeter },
    ],
    empty: empty(known ? "No consumers" : "No consumers are known", "To start a worker, run ",
      code("headrace job run TOPIC -- COMMAND"), " on this host."),
  });
}

/** @param {ClusterNode[]} nodes @param {Status | undefined} status @param {Pager} pager */
function nodeTable(nodes, status, pager) {
  return pager.table((node) => `${node.display_name} ${stateOfNode(node, status)}`, {
    label: "Nodes",
    rows: nodes,
    key: ({ id }) => id,
    columns: [
      { title: "Node", cell: (node) => h("span", { title: node.id }, text(node.display_name)) },
      { title: "State", cell: (node) => stateBadge(stateOfNode(node, status)) },
      { title: "Version", cell: ({ version }) => text(version ?? "?") },
      {
        title: "Ping",
        kind: "number",
        cell: ({ round_trip: ping, state }) =>
          (ping && state === "alive" ? duration(ping) : muted(NONE)),
      },
      {
        title: "Endpoint",
        optional: true,
        cell: ({ leaf, endpoint }) => (leaf ? muted("none (leaf)") : code(endpoint)),
      },
      { title: "Tags", kind: "text", cell: tagChips },
    ],
    empty: empty("No nodes", "The host has not been online since the console's node started."),
  });
}

/**
 * @param {Host} data
 * @param {Cluster} cluster
 * @param {Status | undefined} status
 * @param {{consumers: Pager, nodes: Pager}} pagers
 */
function details(data, cluster, status, pagers) {
  const nodes = presentNodes(cluster).filter(({ host }) => host === data.host);
  const isOwn = (/** @type {string} */ id) => nodes.some((node) => node.id === id);
  const missing = cluster.missing.filter(({ id, reason }) => isOwn(id) && reason !== "offline");
  const links = cluster.links.filter(({ from, to }) => isOwn(from) || isOwn(to));
  const live = nodes.some(({ state }) => state !== "dead" && state !== "left");
  return [
    missingNodes(missing),
    (live || Boolean(data.active?.jobs.length)) && activeJobs(data, nodes),
    live && card({ title: "Consumers" }, consumerTable(nodes, pagers.consumers)),
    card({ title: "Nodes" }, nodeTable(nodes, status, pagers.nodes)),
    live && card({ title: "Flows" }, flowTable(links, cluster.nodes, missing.length === 0)),
  ];
}

/** @param {import("../lib/session.js").Trouble} trouble @param {string} host */
function concerns({ code, subject }, host) {
  return /^(owner|node|worker|disk|backup|clock|replicas|store|host|relay|leaf)\./.test(code) &&
    (subject === host || subject.startsWith(`${host}/`));
}

/** @param {import("../lib/page.js").Page} page */
export default function host(page) {
  /** @type {import("../lib/poll.js").Poll<Host>} */
  const poll = page.poll("/api/host", { name: page.param("name") });
  /** @type {import("../lib/poll.js").Poll<Cluster>} */
  const cluster = page.poll("/api/cluster", { host: page.param("name") });
  const pagers = { consumers: new Pager(), nodes: new Pager() };
  return () => {
    const name = poll.data?.host ?? page.param("name");
    const status = page.status.data;
    // A host that was set up again shares its name with its offline predecessor.
    const rows = status?.hosts.filter((one) => one.name === name) ?? [];
    const current = rows.find(({ state }) => state === "up") ?? rows[0];
    const troubles = status?.troubles.filter((one) => concerns(one, name)) ?? [];
    const sets = status?.replica_sets ?? [];
    const set = sets.find((one) => one.name === name);
    const hosted = sets.filter(({ hosts }) => hosts.some((one) => one.name === name));
    const drained = isDrained(name, cluster.data);
    return [
      pageHeader({
        title: name || "Host",
        parent: { label: "Cluster", href: href("/cluster") },
        badges: [current && stateBadge(current.state), set && stateBadge(set.state),
          drained && stateBadge("drained")],
        subtitle: drained && "This host gets no new jobs until you resume it.",
        actions: poll.data && !set && hostButtons(name, status, cluster.data),
      }),
      loaded(poll, (data) => [
        troubles.length > 0 &&
          card({ title: "Troubles" },
            h("ul.troubles.of-host.flush", null, troubles.slice(0, MOST_TROUBLES).map(troubleItem)),
            troubles.length > MOST_TROUBLES &&
              h("p.muted", null, link(`All ${count(troubles.length)} troubles`, "/"))),
        current && status && figures(current, status),
        data.missing.map((message) => notice("warning", sentence(message))),
        replicaSets(set ? [set] : hosted),
        !set && data.at_stake.map(atStake),
        !set && loaded(cluster, (nodes) => details(data, nodes, status, pagers)),
      ]),
    ];
  };
}
