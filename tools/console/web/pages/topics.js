// The page Topics: the tree of topics with their rates, the registrations, and a live tail.

import { h } from "../lib/dom.js";
import { count, plural, printable, rate } from "../lib/format.js";
import { searchForm } from "../lib/forms.js";
import { icon } from "../lib/icons.js";
import { href } from "../lib/links.js";
import { missingNodes } from "../lib/nodes.js";
import { table } from "../lib/table.js";
import { chip, code, figure, link, muted, text } from "../lib/text.js";
import { card, empty, loaded, pageHeader, row } from "../lib/ui.js";
import { startTail } from "./topics_tail.js";

/** @typedef {{published: number, delivered: number, dropped: number}} Figures */
/** @typedef {Figures & {topic: string, totals: Figures}} Topic */
/**
 * @typedef {object} Registration
 * @property {number} id
 * @property {string} topic
 * @property {string} node
 * @property {string} node_name
 * @property {boolean} aside
 * @property {boolean} sink
 * @property {string} where
 * @property {string} group
 * @property {number} offered
 * @property {number} failed
 * @property {number} dropped
 */
/**
 * @typedef {object} DurableRegistration
 * @property {string} name
 * @property {string} topic
 * @property {string} node
 * @property {string} node_name
 * @property {number} pending
 * @property {number} handled
 * @property {number} dead
 */
/**
 * @typedef {object} Topics
 * @property {Topic[]} topics
 * @property {Topic | null} others
 * @property {Registration[]} registrations
 * @property {DurableRegistration[]} durable_registrations
 * @property {number} unlisted_registrations
 * @property {import("../lib/nodes.js").Missing[]} missing
 */
/**
 * A topic of the tree. Its figures include the topics below it.
 * @typedef {object} Branch
 * @property {string} topic Empty for the row that sums up the topics that the nodes do not list.
 * @property {number} depth
 * @property {Map<string, Branch>} children
 * @property {string[]} registered The names of the nodes with a registration at this topic.
 * @property {Figures & {lost: number}} figures
 */

const MOST_ROWS = 300;
const MOST_OPEN_CHILDREN = 8;
const MOST_CHIPS = 3;

/**
 * The branches that the user has opened or closed.
 * @type {Map<string, boolean>}
 */
const opened = new Map();

/** @param {string} topic @param {number} depth @returns {Branch} */
function newBranch(topic, depth) {
  const figures = { published: 0, delivered: 0, dropped: 0, lost: 0 };
  return { topic, depth, children: new Map(), registered: [], figures };
}

/** @param {Branch} branch @param {Topic} topic */
function addFigures({ figures }, topic) {
  figures.published += topic.published;
  figures.delivered += topic.delivered;
  figures.dropped += topic.dropped;
  figures.lost += topic.totals.dropped;
}

/** @param {Topics} data */
function treeOf({ topics, registrations, durable_registrations: durable }) {
  const root = newBranch("", -1);
  /**
   * Returns the branches from the root down to the topic.
   * @param {string} topic
   */
  const pathTo = (topic) => {
    let branch = root;
    return (topic || ">").split(".").map((word, depth, words) => {
      const child = branch.children.get(word) ??
        newBranch(words.slice(0, depth + 1).join("."), depth);
      branch.children.set(word, child);
      return (branch = child);
    });
  };
  for (const topic of topics) pathTo(topic.topic).forEach((branch) => addFigures(branch, topic));
  for (const one of [...registrations, ...durable]) {
    pathTo(one.topic).pop()?.registered.push(one.node_name);
  }
  return root;
}

/** @param {Branch} branch */
function isOpen({ topic, depth, children }) {
  return opened.get(topic) ?? (depth < 2 && children.size <= MOST_OPEN_CHILDREN);
}

/** @param {Branch} branch @returns {Branch[]} */
function visibleBelow(branch) {
  return [...branch.children.values()]
    .sort((a, b) => a.topic.localeCompare(b.topic, "en", { numeric: true }))
    .flatMap((child) => [child, ...(isOpen(child) ? visibleBelow(child) : [])]);
}

/** @param {Branch} branch */
function branchName(branch) {
  const { topic, depth, children } = branch;
  const open = isOpen(branch);
  return h("div.branch", { style: { "--depth": String(Math.min(depth, 8)) } },
    children.size === 0 ? h("span.leaf") : h("button.icon-button", {
      type: "button", "aria-expanded": open, "aria-label": `Topics below ${printable(topic)}`,
      onclick: () => opened.set(topic, !open),
    }, icon(open ? "down" : "right")),
    topic ? text(topic) : muted("All other topics"));
}

/** @param {Branch} branch */
function registeredNodes({ registered }) {
  const names = [...new Set(registered)];
  return names.length > 0 && row(names.slice(0, MOST_CHIPS).map((name) => chip(name)),
    names.length > MOST_CHIPS && muted(`and ${count(names.length - MOST_CHIPS)} more`));
}

/** @param {Topics} data */
function tree(data) {
  const all = visibleBelow(treeOf(data));
  const rows = all.slice(0, MOST_ROWS);
  if (data.others) {
    rows.push(newBranch("", 0));
    addFigures(rows[rows.length - 1], data.others);
  }
  /** @param {Branch} branch @param {keyof Figures} name */
  const rateOf = ({ topic, figures }, name) =>
    // A wildcard pattern has registrations, but no events are published to it.
    !/(^|\.)[*>](\.|$)/.test(topic) && (figures[name] > 0 ? rate(figures[name]) : muted(rate(0)));
  /** @param {Branch} branch */
  const dropped = (branch) => branch.figures.lost === 0 ? rateOf(branch, "dropped") :
    h("span.toned", { class: branch.figures.dropped > 0 ? "critical" : "neutral" },
      `${rate(branch.figures.dropped)} (${count(branch.figures.lost)} in total)`);
  return [
    table({
      label: "Topics",
      rows,
      key: ({ topic }) => topic,
      columns: [
        { title: "Topic", cell: branchName },
        { title: "Published", kind: "number", cell: (branch) => rateOf(branch, "published") },
        { title: "Delivered", kind: "number", cell: (branch) => rateOf(branch, "delivered") },
        { title: "Dropped", kind: "number", cell: dropped },
        { title: "Registered nodes", kind: "text", optional: true, cell: registeredNodes },
        {
          title: "Actions",
          kind: "actions",
          cell: ({ topic }) => topic && h("a.button", {
            href: href("/topics", { tail: topic }), "aria-label": `Tail ${printable(topic)}`,
            onclick: () => scrollTo(0, 0),
          }, "Tail"),
        },
      ],
      empty: empty(data.missing.length === 0 ? "No topics yet" : "No topics are known",
        "A topic appears when a program publishes or subscribes to it. Try ",
        code("headrace pub hello.world"), "."),
    }),
    all.length > MOST_ROWS && h("p.muted", null,
      `${plural(all.length - MOST_ROWS, "more row")} would follow. Close a branch to see them.`),
  ];
}

/** @param {Registration} registration */
function describe({ aside, sink, group, where }) {
  return row(
    muted(aside ? "Subscription" : sink ? "Claims events, sink" : "Claims events"),
    group && chip(`group ${group}`),
    where && code(where));
}

/** @param {Topics} data */
function registrationTable({ registrations, unlisted_registrations: unlisted }) {
  const rows = registrations.length <= MOST_ROWS ? registrations
    : [...registrations].sort((a, b) => b.dropped - a.dropped).slice(0, MOST_ROWS);
  const more = unlisted + registrations.length - rows.length;
  const alarming = (/** @type {number} */ value) =>
    value > 0 ? h("span.toned.critical", null, count(value)) : figure(value);
  return [
    table({
      label: "Registrations",
      rows,
      key: ({ node, id }) => `${node} ${id}`,
      columns: [
        { title: "Topic", cell: ({ topic }) => text(topic || ">") },
        { title: "Node", cell: (one) => link(one.node_name, "/host", { name: one.node }) },
        { title: "Kind and filter", kind: "text", cell: describe },
        { title: "Offered", kind: "number", cell: ({ offered }) => figure(offered) },
        { title: "Failed", kind: "number", cell: ({ failed }) => alarming(failed) },
        { title: "Dropped", kind: "number", cell: ({ dropped }) => alarming(dropped) },
      ],
    }),
    more > 0 && h("p.muted", null, `This list leaves out ${plural(more, "registration")}. Run `,
      code("headrace topics --node NAME"), " for the full list of a node."),
  ];
}

/** @param {DurableRegistration[]} rows */
function durableTable(rows) {
  return table({
    label: "Durable registrations",
    rows: rows.slice(0, MOST_ROWS),
    key: ({ node, name }) => `${node} ${name}`,
    columns: [
      { title: "Topic", cell: ({ topic }) => text(topic) },
      { title: "Node", cell: (one) => link(one.node_name, "/host", { name: one.node }) },
      { title: "Name", kind: "text", cell: ({ name }) => link(name, "/durable", { name }) },
      { title: "Pending", kind: "number", cell: ({ pending }) => figure(pending) },
      { title: "Handled", kind: "number", cell: ({ handled }) => figure(handled) },
      { title: "Dead letters", kind: "number", cell: ({ dead }) => figure(dead) },
    ],
  });
}

/** @param {import("../lib/page.js").Page} page */
export default function topics(page) {
  /** @type {import("../lib/poll.js").Poll<Topics>} */
  const poll = page.poll("/api/topics");
  const [topic, where] = [page.param("tail"), page.param("where")];
  const tail = (topic || where) && startTail(page, topic || ">", where);
  return () => [
    pageHeader({ title: "Topics" }),
    searchForm({
      path: "/topics",
      params: page.params,
      submit: "Tail",
      fields: [
        { name: "tail", label: "Topic or pattern", placeholder: "sensor.>" },
        { name: "where", label: "Selector", placeholder: "celsius > 40", wide: true },
      ],
    }),
    tail && tail(),
    loaded(poll, (data) => [
      missingNodes(data.missing),
      card({ title: "Topic tree", note: "The rates of a topic include the topics below it." },
        tree(data)),
      data.registrations.length > 0 && card({ title: "Registrations" }, registrationTable(data)),
      data.durable_registrations.length > 0 &&
        card({ title: "Durable registrations" }, durableTable(data.durable_registrations)),
    ]),
  ];
}
