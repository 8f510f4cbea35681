// The first page: the cluster's troubles, its history, its hosts and its queues.

import { button } from "../lib/actions.js";
import { h } from "../lib/dom.js";
import { NONE, age, count, plural, size } from "../lib/format.js";
import { historyCard } from "../lib/history.js";
import { href } from "../lib/links.js";
import { busySlots, hasOnlyLeaves, slotKinds } from "../lib/nodes.js";
import { replicaSets } from "../lib/replicas.js";
import { lost } from "../lib/session.js";
import { table } from "../lib/table.js";
import { figure, link, muted } from "../lib/text.js";
import {
  badge, card, columns, empty, loaded, meter, notice, pageHeader, stateBadge, stats,
} from "../lib/ui.js";
import { troubleItem } from "./troubles.js";

/** @typedef {import("../lib/session.js").Status} Status */
/** @typedef {import("../lib/session.js").Trouble} Trouble */
/** @typedef {import("../lib/session.js").HostStatus} HostStatus */
/** @typedef {import("../lib/session.js").QueueStatus} QueueStatus */

const FIRST_TROUBLES = 5;
const MOST_ROWS = 8;

/** @param {import("../lib/page.js").Page} page */
export default function overview(page) {
  const history = historyCard(page);
  const shown = { allTroubles: false };
  return () => [
    pageHeader({
      title: "Overview",
      badges: page.status.data && !lost() && stateBadge(page.status.data.status),
    }),
    loaded(page.status, (status) => [
      troubles(status.troubles, shown),
      totals(status),
      history(),
      replicaSets(status.replica_sets),
      columns(hosts(status.hosts), queues(status.queues, status.durable_events.complete)),
      notes(status.notes),
    ]),
  ];
}

/**
 * @param {Trouble[]} all
 * @param {{allTroubles: boolean}} shown
 */
function troubles(all, shown) {
  if (all.length === 0) {
    return !lost() && notice("ok", h("strong", null, "No troubles."),
      " No host, queue, schedule or durable event needs attention.");
  }
  const expanded = shown.allTroubles;
  const toggle = button(expanded ? `Show the first ${FIRST_TROUBLES}` : `Show all ${all.length}`,
    () => (shown.allTroubles = !expanded), { expanded });
  return card(
    { title: plural(all.length, "trouble"), actions: all.length > FIRST_TROUBLES && toggle },
    h("ul.troubles.flush", null, (expanded ? all : all.slice(0, FIRST_TROUBLES)).map(troubleItem)));
}

/** @param {Trouble[]} [all] */
function notes(all = []) {
  return all.length > 0 &&
    card({ title: plural(all.length, "note") }, h("ul.troubles.flush", null, all.map(troubleItem)));
}

/**
 * @template T
 * @param {T[]} items
 * @param {(item: T) => number | null} valueOf
 */
function sum(items, valueOf) {
  return items.reduce((total, item) => total + (valueOf(item) ?? 0), 0);
}

/** @param {Status} status */
function totals({ hosts: allHosts, queues: all, durable_events: durable, schedules }) {
  const unreachable = sum(all, (queue) => queue.unreachable);
  const delayed = sum(all, (queue) => queue.delayed);
  const failed = sum(all, (queue) => queue.unhandled);
  const slotsKnown = allHosts.every((host) => host.slots !== null || host.state !== "up");
  const doubt = unreachable > 0 ? "?" : "";
  const incomplete = "some hosts are missing";
  return stats([
    {
      label: "Queued jobs", value: count(sum(all, (queue) => queue.queued)) + doubt,
      href: href("/queues"), tone: unreachable > 0 ? "warning" : undefined,
      note: unreachable > 0 ? `${count(unreachable)} unreachable` : `${count(delayed)} delayed`,
    },
    {
      label: "Active jobs", value: count(sum(all, (queue) => queue.active)) + doubt,
      href: href("/jobs", { state: "active" }),
      note: slotsKnown ? busySlots(allHosts) : incomplete,
    },
    {
      label: "Failed jobs", value: count(failed) + (durable.complete ? "" : "?"),
      href: href("/failures"), tone: failed > 0 ? "critical" : undefined,
      note: durable.complete ? "not yet retried" : incomplete,
    },
    {
      label: "Dead letters", value: count(durable.dead) + (durable.complete ? "" : "?"),
      href: href("/durable"), tone: durable.dead > 0 ? "critical" : undefined,
      note: durable.complete ? `${plural(durable.pending, "event")} waiting` : incomplete,
    },
    {
      label: "Schedules", value: count(schedules?.total), href: href("/schedules"),
      tone: schedules?.troubled ? "warning" : undefined,
      note: !schedules ? "not known" : schedules.troubled > 0
        ? `${count(schedules.troubled)} in trouble`
        : `${count(schedules.suspended)} suspended`,
    },
  ]);
}

/**
 * A link to the page that lists everything, which says how many rows the overview leaves out.
 * @param {number} total
 * @param {string} noun
 * @param {string} path
 */
function seeAll(total, noun, path) {
  return link(total > MOST_ROWS ? `All ${plural(total, noun)}` : `All ${noun}s`, path);
}

/** @param {HostStatus} host */
function slotsCell(host) {
  if (host.slots === null) return muted("?");
  if (host.workers === 0) return muted(NONE);
  if (host.paused_workers === host.workers) return stateBadge("paused");
  return slotKinds([host]).map(({ running, slots, total, label }) =>
    h("div", null, h("span.metered", null,
      meter({ label, max: slots, parts: [{ value: running }] }),
      h("span", null, count(running), muted(` ${total}`)))));
}

/** @param {HostStatus[]} all */
function hosts(all) {
  const isWell = (/** @type {HostStatus} */ host) => Number(host.state === "up" && !host.draining);
  return card({ title: "Hosts", actions: seeAll(all.length, "host", "/cluster") }, table({
    label: "Hosts",
    rows: [...all].sort((a, b) => isWell(a) - isWell(b) ||
      Number(hasOnlyLeaves(a)) - Number(hasOnlyLeaves(b))).slice(0, MOST_ROWS),
    key: (host) => host.id ?? host.name,
    empty: empty("No hosts", "A host appears here when its daemon joins the cluster."),
    columns: [
      { title: "Host", cell: ({ name }) => link(name, "/host", { name }) },
      {
        title: "State",
        cell: ({ state, draining }) => stateBadge(draining && state === "up" ? "drained" : state),
      },
      { title: "Busy slots", cell: slotsCell },
      {
        title: "Disk free", kind: "number",
        cell: (host) => (host.has_store ? size(host.disk_free) : muted(NONE)),
      },
    ],
  }));
}

/** @param {QueueStatus} queue */
function unfinishedJobs(queue) {
  return queue.queued + queue.delayed + queue.active + queue.unreachable;
}

/** @param {QueueStatus} queue */
function queueBadge(queue) {
  if (queue.home_offline) return badge("Stalled", "critical");
  if (queue.draining) return stateBadge("draining");
  if (queue.suspended) return stateBadge("suspended");
  return queue.unconsumed > 0 && badge("No worker", "warning");
}

/**
 * @param {QueueStatus[]} all
 * @param {boolean} complete Whether all owner nodes have answered.
 */
function queues(all, complete) {
  const weight = (/** @type {QueueStatus} */ queue) =>
    queueBadge(queue) || queue.unhandled > 0 ? 2 : Math.sign(unfinishedJobs(queue));
  return card({ title: "Queues", actions: seeAll(all.length, "queue", "/queues") }, table({
    label: "Queues",
    rows: [...all].sort((a, b) => weight(b) - weight(a)).slice(0, MOST_ROWS),
    key: (queue) => queue.name,
    empty: empty("No queues", "A queue appears here when a job is added."),
    columns: [
      {
        title: "Queue",
        cell: (queue) => [link(queue.name, "/queue", { name: queue.name }), " ", queueBadge(queue)],
      },
      {
        title: "Queued", kind: "number",
        cell: (queue) => [figure(queue.queued), queue.unreachable > 0 && "?"],
      },
      {
        title: "Oldest", kind: "number",
        cell: ({ oldest }) => (oldest === null ? muted(NONE) : age(oldest)),
      },
      {
        title: "Failed", kind: "number",
        cell: ({ name, unhandled }) => (unhandled > 0 || !complete
          ? link(count(unhandled) + (complete ? "" : "?"), "/failures", { queue: name })
          : figure(0)),
      },
    ],
  }));
}
