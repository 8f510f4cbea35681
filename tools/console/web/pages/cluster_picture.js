// The picture of the cluster: a box for each host with a line for each node, and arrows between the
// nodes. The browser lays out the boxes, and the arrows follow the measured positions.

import { h, redraw } from "../lib/dom.js";
import { count, plural, printable, rate } from "../lib/format.js";
import {
  FLOW_KINDS, FLOW_NAMES, busySlots, countOfLeaves, hasOnlyLeaves, isDrained, presentNodes,
  stateOfNode, windowMeter,
} from "../lib/nodes.js";
import { link, muted, text } from "../lib/text.js";
import { stateBadge, toneOf } from "../lib/ui.js";
import { arrows } from "./cluster_arrows.js";

/** @typedef {import("../lib/nodes.js").Cluster} Cluster */
/** @typedef {import("../lib/nodes.js").ClusterNode} ClusterNode */
/** @typedef {import("../lib/session.js").Status} Status */
/** @typedef {{name: string, nodes: ClusterNode[]}} Host */

const MOST_ARROWS = 80;
const MOST_WINDOWS = 4;
const MOST_LEAF_HOSTS = 20;
const MOST_ROOMY_NODES = 16;

/** @param {Cluster} cluster @param {Status | undefined} status @returns {Host[]} */
function hostsOf(cluster, status) {
  const rows = status?.hosts ?? [];
  const crowded = rows.filter(hasOnlyLeaves).length > MOST_LEAF_HOSTS;
  // An owner that has been offline since the console's node started is not a member.
  /** @type {Map<string, ClusterNode[]>} */
  const hosts = new Map(
    rows.filter((row) => !crowded || !hasOnlyLeaves(row)).map(({ name }) => [name, []]));
  for (const node of presentNodes(cluster)) {
    const others = hosts.get(node.host) ?? [];
    hosts.set(node.host, node.display_name === node.host ? [node, ...others] : [...others, node]);
  }
  return [...hosts].map(([name, nodes]) => ({ name, nodes }))
    .sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
}

/**
 * Splits the hosts into two columns with about the same number of nodes.
 * @param {Host[]} hosts
 */
function inColumns(hosts) {
  const size = (/** @type {Host} */ host) => host.nodes.length + 1;
  let surplus = -hosts.reduce((sum, host) => sum + size(host), 0);
  const split = 1 + hosts.findIndex((host, index) => {
    surplus += 2 * size(host);
    return index + 2 >= hosts.length || surplus + size(hosts[index + 1]) > 0;
  });
  return [hosts.slice(0, split), hosts.slice(split)].filter((column) => column.length > 0);
}

/** @param {Cluster} cluster */
function flowsOf({ links, nodes }) {
  const names = new Map(nodes.map((node) => [node.id, printable(node.display_name)]));
  return links.filter(({ from, to }) => from !== to).flatMap(({ from, to, ...rates }) =>
    FLOW_KINDS.filter((kind) => rates[kind] > 0).map((kind) => ({
      from, to, kind, rate: rates[kind],
      label: `${FLOW_NAMES[kind]} from ${names.get(from)} to ${names.get(to)}: ` +
        rate(rates[kind]),
    })));
}

/** @param {ClusterNode} node */
function windows({ consumers, state }) {
  if (!consumers) return state === "alive" && h("div.windows.muted", null, "Consumers unknown");
  const more = consumers.length - MOST_WINDOWS;
  return consumers.length > 0 && h("div.windows", null,
    consumers.slice(0, MOST_WINDOWS).map((consumer) => h("div.window", { key: consumer.number },
      h("span.one-line.muted", { title: printable(consumer.topics) }, text(consumer.topics)),
      windowMeter(consumer),
      h("span", null, count(consumer.held), muted(` of ${count(consumer.hwm)}`)))),
    more > 0 && muted(`and ${plural(more, "more consumer")}`));
}

/**
 * @param {string[]} kinds The kinds of flows in the picture.
 * @param {boolean} hasWindows
 */
function legend(kinds, hasWindows) {
  const entry = (/** @type {string} */ label, /** @type {import("../lib/dom.js").Child} */ mark) =>
    h("li", { key: label }, mark, label);
  return h("ul.legend", { "aria-label": "Legend" },
    FLOW_KINDS.filter((kind) => kinds.includes(kind)).map((kind) => entry(FLOW_NAMES[kind],
      h("svg.flow", { class: kind, width: 24, height: 8, "aria-hidden": true },
        h("path.flow-line", { d: "M0 4h24", "stroke-width": 2 })))),
    hasWindows && [
      entry("Busy slot", h("span.swatch.active")),
      entry("Prefetched", h("span.swatch.neutral")),
      entry("Low watermark (a full bar is the high watermark)", h("span.swatch.mark")),
    ]);
}

export class Picture {
  /** @type {{edges: Record<string, import("./cluster_arrows.js").Edge>, gutter: number}} */
  #measured = { edges: {}, gutter: 0 };
  /** The node that the pointer or the focus is on. */
  #chosen = "";

  /** @param {import("../lib/page.js").Page} page */
  constructor(page) {
    addEventListener("resize", redraw);
    page.onLeave(() => removeEventListener("resize", redraw));
  }

  /** @param {Cluster} cluster @param {Status | undefined} status */
  view(cluster, status) {
    const hosts = hostsOf(cluster, status);
    const nodes = hosts.flatMap((host) => host.nodes);
    if (!nodes.some(({ id }) => id === this.#chosen)) this.#chosen = "";
    const all = flowsOf(cluster);
    const rank = (/** @type {typeof all[0]} */ { from, to, kind }) =>
      2 * Number([from, to].includes(this.#chosen)) + Number(kind === "dropped");
    const shown = new Set([...all].sort((a, b) => rank(b) - rank(a) || b.rate - a.rate)
      .slice(0, MOST_ARROWS));
    const { edges, gutter } = this.#measured;
    return [
      h("div.picture", {
        class: nodes.length > MOST_ROOMY_NODES && "dense",
        updated: (/** @type {HTMLElement} */ element) => this.#measure(element),
      },
      inColumns(hosts).map((column) => h("div.picture-column", null,
        column.map((host) => this.#host(host, cluster, status)))),
      arrows(all.filter((flow) => shown.has(flow)), edges, gutter, this.#chosen)),
      all.length > shown.size && h("p.muted.small", null,
        `The picture shows the ${shown.size} busiest of ${count(all.length)} flows. ` +
        "Point at a node to see its flows."),
      legend(all.map(({ kind }) => kind), nodes.some((node) => node.consumers?.length)),
    ];
  }

  /** @param {Host} host @param {Cluster} cluster @param {Status | undefined} status */
  #host({ name, nodes }, cluster, status) {
    const daemons = nodes.filter((node) => node.display_name === name);
    const daemon = daemons.find((node) => node.state === "alive") ?? daemons[0];
    const row = status?.hosts.find((one) => (daemon ? one.id === daemon.id : one.name === name));
    const state = daemon ? stateOfNode(daemon, status) : row?.has_store ? row.state : "";
    const set = status?.replica_sets?.find((one) => one.id === daemon?.id);
    const title = [
      h("strong.one-line", { title: printable(name) }, link(name, "/host", { name })),
      state && state !== "up" && stateBadge(state),
      (row?.draining || isDrained(name, cluster)) && stateBadge("drained"),
      row?.has_store && h("span.owns.muted", null, `owns ${plural(row.owns, "job")}`),
      set && h("span.owns.muted", null, `replica set, owns ${plural(set.owns, "job")}`),
    ];
    return h("div.host", { key: name, class: state && state !== "up" && `ailing ${toneOf(state)}` },
      daemon ? this.#node(daemon, title) : h("div.node", null, h("div.node-title", null, title)),
      nodes.filter((node) => node !== daemon).map((node) => {
        const own = stateOfNode(node, status);
        const label = node.display_name.slice(name.length + 1) || node.display_name;
        return this.#node(node, [
          h("span.one-line", { title: printable(node.display_name) }, text(label)),
          own !== "up" && stateBadge(own),
        ]);
      }),
      cluster.unlisted_leaves > 0 && row && row.leaves > 0 && h("div.node", { key: "leaves" },
        h("div.node-title", null, link(countOfLeaves(row.leaves), "/host", { name }),
          row.slots !== null && h("span.owns.muted", null, busySlots([row])))));
  }

  /** @param {ClusterNode} node @param {import("../lib/dom.js").Child} title */
  #node(node, title) {
    const choose = () => (this.#chosen = node.id);
    const release = () => (this.#chosen = "");
    return h("div.node", {
      key: node.id, "data-node": node.id, class: this.#chosen === node.id && "chosen",
      tabindex: 0, role: "group", "aria-label": printable(node.display_name),
      onmouseenter: choose, onfocus: choose, onmouseleave: release, onblur: release,
    }, h("div.node-title", null, title), windows(node));
  }

  /** @param {HTMLElement} picture */
  #measure(picture) {
    const frame = picture.getBoundingClientRect();
    const columns = [...picture.querySelectorAll(".picture-column")];
    const [first, last] = [columns[0], columns[columns.length - 1]]
      .map((column) => column?.getBoundingClientRect() ?? frame);
    const sideBySide = last.left > first.left;
    /** @type {Record<string, import("./cluster_arrows.js").Edge>} */
    const edges = {};
    for (const node of picture.querySelectorAll("[data-node]")) {
      const { left, top, bottom } = node.getBoundingClientRect();
      const side = left >= first.right ? -1 : 1;
      edges[node.getAttribute("data-node") ?? ""] = {
        x: Math.round((side > 0 ? first.right : last.left) - frame.left),
        top: Math.round(top - frame.top),
        bottom: Math.round(bottom - frame.top),
        side,
      };
    }
    // An arrow within a column reaches out by at most three quarters of this width.
    const room = sideBySide ? (last.left - first.right) * 0.7 : (frame.right - first.right) * 1.3;
    const measured = { edges, gutter: Math.round(Math.min(room, 260)) };
    if (JSON.stringify(measured) === JSON.stringify(this.#measured)) return;
    this.#measured = measured;
    redraw();
  }
}
