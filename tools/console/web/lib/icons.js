// Line icons on a 16 by 16 grid. Each tone has its own shape, so colour is never the only signal.

import { h } from "./dom.js";

/**
 * @param {number} x
 * @param {number} y
 * @param {number} r
 */
function circle(x, y, r) {
  return `M${x - r} ${y}a${r} ${r} 0 1 0 ${2 * r} 0a${r} ${r} 0 1 0 ${-2 * r} 0`;
}

const RING = circle(8, 8, 6.25);

const PATHS = {
  ok: `${RING}M5.3 8.2l1.9 1.9 3.5-4`,
  warning: "M8 2l6.5 11.5h-13zM8 6.5v3M8 11.5v.1",
  critical: "M5.4 1.75h5.2l3.65 3.65v5.2l-3.65 3.65h-5.2l-3.65-3.65v-5.2zM6 6l4 4M10 6l-4 4",
  active: `${RING}M6.8 5.8v4.4l3.5-2.2z`,
  neutral: `${RING}M5.5 8h5`,
  info: `${RING}M8 7.5v3.5M8 5v.1`,
  waiting: `${RING}M8 4.75v3.25l2.2 1.4`,
  paused: `${RING}M6.5 6v4M9.5 6v4`,
  overview: "M1.5 8.5h3l2-5.5 3 10 2-4.5h3",
  cluster: `${circle(8, 3.5, 2)}${circle(3.25, 12, 2)}${circle(12.75, 12, 2)}` +
    "M7 5.3l-2.8 4.9M9 5.3l2.8 4.9M5.3 12h5.4",
  topics: "M2 3h7M4 3v10h3M4 8h3M9.5 8h4.5M9.5 13h4.5",
  queues: "M2.5 4v8M6 4v8M9.5 4h4.5v8h-4.5z",
  jobs: "M3 2h10v12h-10zM5.75 5.5h4.5M5.75 8h4.5M5.75 10.5h2",
  workflows: "M2 2.5h4v4h-4zM2 9.5h4v4h-4zM10.5 6h4v4h-4zM6 4.5h2.25v7h-2.25M8.25 8h2.25",
  failures: `${RING}M5.9 5.9l4.2 4.2M10.1 5.9l-4.2 4.2`,
  durable: "M2 9l2-6h8l2 6v4h-12zM2 9h3.5l1 1.5h3l1-1.5h3.5",
  schedules: "M2.5 3.5h11v10h-11zM2.5 7h11M5.5 2v3M10.5 2v3",
  search: `${circle(7, 7, 4.5)}M10.4 10.4l3.6 3.6`,
  copy: "M6 6h7.5v7.5h-7.5zM3.5 10h-1v-7.5h7.5v1",
  right: "M6 3.5l4.5 4.5-4.5 4.5",
  down: "M3.5 6l4.5 4.5 4.5-4.5",
  close: "M4 4l8 8M12 4l-8 8",
  menu: "M2.5 4h11M2.5 8h11M2.5 12h11",
  lock: "M3.5 7.5h9v6h-9zM5.5 7.5v-2.5a2.5 2.5 0 0 1 5 0v2.5",
};

/** @typedef {keyof typeof PATHS} IconName */

/**
 * A decoration beside a text. Screen readers skip it.
 * @param {IconName} name
 */
export function icon(name) {
  const path = h("path", { d: PATHS[name] });
  return h("svg.icon", { viewBox: "0 0 16 16", "aria-hidden": true }, path);
}
