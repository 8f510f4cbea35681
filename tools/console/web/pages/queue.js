// One queue: its figures, consumers, topics, owner nodes and options.

import { actionButton } from "../lib/actions.js";
import { h } from "../lib/dom.js";
import { age, count, json, plural, sentence } from "../lib/format.js";
import { historyCard } from "../lib/history.js";
import { href } from "../lib/links.js";
import { Pager } from "../lib/pager.js";
import { table } from "../lib/table.js";
import { clipped, code, figure, link, relativeTime, text } from "../lib/text.js";
import { badge, card, empty, facts, loaded, notice, pageHeader, row, stats } from "../lib/ui.js";
import { missingOwners } from "./job_parts.js";
import { editLimits } from "./queue_limits.js";
import { FIGURE_COLUMNS, median, queueBadges, suspendButton } from "./queue_parts.js";

/** @typedef {import("./queue_parts.js").Figures} Figures */

/** @param {Figures} queue */
function headline(queue) {
  const jobsIn = (/** @type {string} */ state) => href("/jobs", { queue: queue.name, state });
  return stats([
    {
      label: "Queued", value: count(queue.queued), href: jobsIn("queued"),
      note: queue.oldest !== null && `the oldest for ${age(queue.oldest)}`,
    },
    { label: "Delayed", value: count(queue.delayed), href: jobsIn("delayed") },
    {
      label: "Active", value: count(queue.active), href: jobsIn("active"),
      note: "started or prefetched",
    },
    {
      label: "Succeeded", value: count(queue.succeeded), href: jobsIn("succeeded"),
      note: "since each owner started",
    },
    {
      label: "Failed",
      value: count(queue.unhandled) + (queue.away.length > 0 ? "?" : ""),
      href: href("/failures", { queue: queue.name }), note: "not yet retried",
      tone: queue.unhandled > 0 ? "critical" : undefined,
    },
  ]);
}

/** @param {Figures} consumer */
function remarks(consumer) {
  const { barred, why, paused_until: until, failures_in_a_row: failures, last_error: error } = consumer;
  return [
    Boolean(barred || why) && h("div", null, why ? `Gets no jobs, because ${why}.` : "Gets no jobs."),
    until && h("div", null, "The pause ends ", relativeTime(until), "."),
    failures > 0 && clipped(`${plural(failures, "failure")} in a row: ${error}`),
  ];
}

/** @param {Figures} queue @param {Pager} pager */
function consumerTable(queue, pager) {
  /** @type {Figures[]} */
  const rows = queue.consumers;
  // A consumer whose node did not answer has a prefetch limit of 0.
  /** @param {Figures} one @param {number} value @param {number} most */
  const load = (one, value, most) => (one.hwm > 0 ? `${count(value)} of ${count(most)}` : "?");
  return pager.table((one) => `${queue.names[one.node]} ${one.topics}`, {
    label: "Consumers", rows, key: (one) => `${one.node} ${one.topics}`,
    empty: empty("No consumers", "Start a worker, for example with ",
      code("headrace job run TOPIC -- COMMAND"), "."),
    columns: [
      {
        title: "Worker",
        cell: (one) => row(
          link(queue.names[one.node], "/jobs", { queue: queue.name, worker: one.node }),
          one.paused_until && badge("Paused", "warning", "paused")),
      },
      { title: "Topics", cell: (one) => text(one.topics) },
      { title: "Busy slots", kind: "number", cell: (one) => load(one, one.running, one.slots) },
      { title: "Held", kind: "number", cell: (one) => load(one, one.held, one.hwm) },
      { title: "Succeeded", kind: "number", cell: (one) => figure(one.succeeded) },
      { title: "Failed attempts", kind: "number", cell: (one) => figure(one.failed) },
      { title: "Median run", kind: "number", cell: (one) => median(one.run) },
      rows.some((one) => remarks(one).some(Boolean)) && {
        title: "Note", kind: "text", cell: remarks,
      },
    ],
  });
}

/**
 * @param {string} title
 * @param {Figures[]} parts
 * @param {(part: Figures) => import("../lib/dom.js").Child} cell
 */
function partsCard(title, parts, cell) {
  const label = `${title}s`;
  const columns = [{ title, cell }, ...FIGURE_COLUMNS];
  const rows = [...parts].sort((a, b) => a.name.localeCompare(b.name));
  return rows.length > 0 &&
    card({ title: label }, table({ label, rows, key: (part) => part.name, columns }));
}

/**
 * @param {Figures} queue
 * @param {import("../lib/dom.js").Child} history
 * @param {Pager} pager
 */
function content(queue, history, pager) {
  const options = Object.entries({ ...queue.options, type: queue.type });
  return [
    missingOwners(queue.away),
    queue.why && notice("info", "Jobs are waiting: ", sentence(queue.why)),
    headline(queue),
    history,
    card({ title: "Consumers" }, consumerTable(queue, pager)),
    partsCard("Topic", queue.topics, ({ name }) =>
      (name === "(others)" ? name : link(name, "/jobs", { queue: queue.name, topic: name }))),
    partsCard("Owner node", queue.owners, ({ name }) => link(name, "/host", { name })),
    card({ title: "Options", note: "The other options have their defaults." },
      facts(options.map(([name, value]) =>
        [text(name), code(typeof value === "string" ? value : json(value))]))),
  ];
}

/** @param {import("../lib/page.js").Page} page */
export default function queue(page) {
  const name = page.param("name");
  const found = page.poll("/api/queue", { name });
  const history = historyCard(page, name);
  const pager = new Pager();
  return () => [
    pageHeader({
      title: name || "Queue", parent: { label: "Queues", href: href("/queues") },
      badges: found.data && queueBadges(found.data),
      subtitle: found.data?.home &&
        ["Home node: ", link(found.data.home, "/host", { name: found.data.home })],
      actions: found.data && [actionButton(editLimits(name)), suspendButton(found.data)],
    }),
    loaded(found, (data) => content(data, history(), pager)),
    // The charts matter most while no owner node can describe the queue.
    name && !found.data && found.error && found.error.status !== 404 && history(),
  ];
}
