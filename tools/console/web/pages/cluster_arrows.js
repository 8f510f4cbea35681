// Draws flows as arrows in the gutter beside the nodes. Pure functions of the nodes' positions.

import { h } from "../lib/dom.js";
import { rate } from "../lib/format.js";

/**
 * Where arrows meet a node: on the vertical edge at `x`, from `top` to `bottom`. `side` is 1 if the
 * gutter is to the right of that edge, and -1 if it is to the left.
 * @typedef {{x: number, top: number, bottom: number, side: number}} Edge
 */
/** @typedef {{from: string, to: string, kind: string, rate: number, label: string}} Flow */
/** @typedef {{x: number, y: number, side: number}} Port */

const HEAD = 8;
const PORT_SPACING = 11;
const MOST_LABELS = 24;

/**
 * Spreads the arrows of each node along its edge, in the order of their other ends.
 * @param {Flow[]} flows
 * @param {Record<string, Edge>} edges
 * @returns {Port[][]} The start and the end of each flow.
 */
function placePorts(flows, edges) {
  /** @type {Map<string, {flow: number, end: number, order: number}[]>} */
  const byNode = new Map();
  flows.forEach(({ from, to }, flow) => [from, to].forEach((id, end) => {
    const [own, other] = [edges[id], edges[end === 0 ? to : from]];
    const below = other.top - own.top;
    // Arrows within a column nest, so the nearest node gets the outermost port.
    const order = own.side === other.side ? Math.sign(below) * 1e6 - below : below;
    byNode.set(id, [...(byNode.get(id) ?? []), { flow, end, order }]);
  }));
  const ports = flows.map(() => /** @type {Port[]} */ ([]));
  for (const [id, ends] of byNode) {
    const { x, top, bottom, side } = edges[id];
    const spacing = Math.min(PORT_SPACING, (bottom - top - HEAD) / ends.length);
    ends.sort((a, b) => a.order - b.order).forEach(({ flow, end }, index) => {
      const y = (top + bottom) / 2 + (index - (ends.length - 1) / 2) * spacing;
      ports[flow][end] = { x, y, side };
    });
  }
  return ports;
}

/**
 * The four points of a cubic Bézier curve, which ends at the base of the arrowhead.
 * @param {Port[]} ports
 * @param {number} gutter
 */
function curve([start, end], gutter) {
  const distance = Math.abs(end.y - start.y);
  const reach = start.side === end.side
    ? 16 + (gutter - 16) * distance / (distance + 160)
    : Math.abs(end.x - start.x) / 2;
  return [
    [start.x, start.y],
    [start.x + start.side * reach, start.y],
    [end.x + end.side * reach, end.y],
    [end.x + end.side * HEAD, end.y],
  ];
}

/**
 * Finds a place on the curve that no other label has taken, and adds the place to `taken`.
 * @param {number[][]} points
 * @param {number[][]} taken
 */
function placeLabel(points, taken) {
  for (const t of [0.5, 0.35, 0.65, 0.22, 0.78]) {
    const weights = [(1 - t) ** 3, 3 * t * (1 - t) ** 2, 3 * t * t * (1 - t), t ** 3];
    const [x, y] = [0, 1].map((axis) =>
      points.reduce((sum, point, index) => sum + point[axis] * weights[index], 0));
    if (taken.some((other) => Math.abs(other[0] - x) < 44 && Math.abs(other[1] - y) < 15)) continue;
    taken.push([x, y]);
    return { x, y };
  }
  return null;
}

/**
 * @param {Flow[]} all
 * @param {Record<string, Edge>} edges By node ID.
 * @param {number} gutter The width in pixels that arrows within one column may use.
 * @param {string} chosen The ID of a node whose arrows stand out, or "".
 */
export function arrows(all, edges, gutter, chosen) {
  const flows = all.filter(({ from, to }) => edges[from] && edges[to]);
  const ports = placePorts(flows, edges);
  const standsOut = (/** @type {Flow} */ { from, to }) => !chosen || [from, to].includes(chosen);
  const labelled = gutter > 150 && flows.filter(standsOut).length <= MOST_LABELS;
  /** @type {number[][]} */
  const taken = [];
  const drawn = flows.map((flow, index) => {
    const points = curve(ports[index], gutter);
    const { x, y, side } = ports[index][1];
    const key = `${flow.from} ${flow.to} ${flow.kind}`;
    const place = labelled && standsOut(flow) && placeLabel(points, taken);
    return {
      arrow: h("g.flow", { key, class: `${flow.kind} ${standsOut(flow) ? "" : "faint"}` },
        h("title", null, flow.label),
        h("path.flow-line", {
          d: `M${points[0]}C${points.slice(1).join(" ")}`,
          "stroke-width": Math.min(1.25 + Math.log10(1 + flow.rate) * 0.75, 4),
        }),
        h("path.flow-head", { d: `M${x} ${y}l${side * HEAD} -4.5v9z` })),
      label: place && h("text.flow-rate", { key, class: flow.kind, ...place }, rate(flow.rate)),
    };
  });
  return h("svg.flows", { "aria-hidden": true },
    drawn.map(({ arrow }) => arrow), drawn.map(({ label }) => label));
}
