// Charts over time. Chart.js is loaded when the first chart appears, so it delays no page.

import { h, redraw } from "./dom.js";
import { clock, count, dateTime } from "./format.js";

/**
 * @typedef {object} ChartOptions
 * @property {string} label What the chart shows, with its main figures, for screen readers.
 * @property {"bar" | "line"} type Bars for counts in an interval, lines for levels.
 * @property {number[]} times Evenly spaced, in milliseconds.
 * @property {(number | null)[]} values One for each time. An unknown value is null.
 * @property {boolean[]} incomplete One for each time. These times are shaded.
 * @property {string} name Stands before a value in the tooltip.
 * @property {import("./ui.js").Tone} tone
 */

const LIBRARY = "../vendor/chart.js";
const COMPACT = new Intl.NumberFormat("en-US", { notation: "compact" });
const WEEKDAY = new Intl.DateTimeFormat("en-US", { weekday: "short" });
const MINUTE = 60_000;
const DAY = 1440 * MINUTE;
// The axis uses the first of these distances that gives fewer than eight labels.
const LABEL_PERIODS = [3 * MINUTE, 15 * MINUTE, DAY / 4, DAY];

// A plugin of Chart.js, which shades the incomplete times.
const SHADING = {
  id: "shading",
  /** @type {(chart: any, args: unknown, options: {at: boolean[], colour: string}) => void} */
  beforeDraw({ ctx, chartArea: { left, right, top, height }, scales: { x } }, _, { at, colour }) {
    const half = (x.getPixelForValue(1) - x.getPixelForValue(0)) / 2;
    ctx.save();
    ctx.fillStyle = colour;
    at.forEach((shaded, index) => {
      const from = Math.round(Math.max(x.getPixelForValue(index) - half, left));
      const to = Math.round(Math.min(x.getPixelForValue(index) + half, right));
      if (shaded) ctx.fillRect(from, top, to - from, height);
    });
    ctx.restore();
  },
};

/** @type {Promise<unknown> | undefined} */
let library;
/** @type {WeakMap<HTMLCanvasElement, {chart: any, drawn: string}>} */
const charts = new WeakMap();

matchMedia("(prefers-color-scheme: dark)").addEventListener("change", redraw);

/** @param {ChartOptions} options */
export function chart(options) {
  const canvas = h("canvas", {
    role: "img",
    "aria-label": options.label,
    updated: (/** @type {HTMLCanvasElement} */ element) => draw(element, options),
    removed: (/** @type {HTMLCanvasElement} */ element) => charts.get(element)?.chart.destroy(),
  });
  return h("div.chart", null, canvas);
}

/**
 * @param {HTMLCanvasElement} canvas
 * @param {ChartOptions} options
 */
function draw(canvas, options) {
  const Chart = /** @type {any} */ (globalThis).Chart;
  if (!Chart) {
    if (!library) library = import(LIBRARY).then(redraw);
    return;
  }
  const style = getComputedStyle(canvas);
  const colour = (/** @type {string} */ name) => style.getPropertyValue(`--${name}`).trim();
  const drawn = JSON.stringify([options, colour("text")]);
  const known = charts.get(canvas);
  if (known?.drawn === drawn) return;
  Chart.defaults.font.family = style.fontFamily;
  Chart.defaults.font.size = 11;
  const wanted = { data: data(options, colour), options: appearance(options, colour) };
  if (known) Object.assign(known.chart, wanted).update();
  const instance = known?.chart ??
    new Chart(canvas, { type: options.type, plugins: [SHADING], ...wanted });
  charts.set(canvas, { chart: instance, drawn });
}

/**
 * @param {ChartOptions} options
 * @param {(name: string) => string} colour
 */
function data({ type, times, values, name, tone }, colour) {
  /** @type {(value: unknown, index: number) => number} */
  const dot = (_, index) => ((values[index + 1] ?? null) === null ? 2 : 0);
  const isLong = times[times.length - 1] - times[0] > DAY / 2;
  return {
    labels: times.map(isLong ? dateTime : clock),
    datasets: [{
      label: name,
      data: [...values],
      borderColor: colour(`${tone}-fill`),
      backgroundColor: colour(`${tone}-fill`) + (type === "line" ? "22" : ""),
      ...(type === "line"
        // The dot at the end of a line keeps a line of one point visible.
        ? { fill: true, borderWidth: 1.5, pointRadius: values.map(dot), clip: false }
        : { categoryPercentage: 1, barPercentage: 0.75 }),
    }],
  };
}

/**
 * @param {ChartOptions} options
 * @param {(name: string) => string} colour
 */
function appearance({ times, incomplete }, colour) {
  const length = times[times.length - 1] - times[0];
  const period = LABEL_PERIODS.find((one) => length < 8 * one) ?? DAY;
  // Labels stand at round times of the browser's time zone.
  const offset = (/** @type {number} */ index) =>
    new Date(times[index]).getTimezoneOffset() * MINUTE;
  const periodOf = (/** @type {number} */ index) =>
    Math.floor((times[index] - offset(index)) / period);
  const timeLabel = (/** @type {number} */ index) => {
    if (index === 0 || periodOf(index) === periodOf(index - 1)) return null;
    const time = periodOf(index) * period + offset(index);
    return period === DAY ? WEEKDAY.format(time) : clock(time).slice(0, 5);
  };
  const color = colour("muted");
  return {
    animation: false,
    maintainAspectRatio: false,
    layout: { padding: { right: 4 } },
    interaction: { mode: "index", intersect: false },
    scales: {
      x: {
        grid: { display: false, borderColor: colour("line-strong") },
        ticks: { color, autoSkip: false, maxRotation: 0, callback: timeLabel },
      },
      y: {
        beginAtZero: true,
        suggestedMax: 2,
        grid: { color: colour("line"), drawBorder: false, drawTicks: false },
        ticks: {
          color, padding: 6, precision: 0, maxTicksLimit: 4,
          callback: (/** @type {number} */ value) => COMPACT.format(value),
        },
      },
    },
    plugins: {
      legend: { display: false },
      shading: { at: incomplete, colour: colour("warning-soft") },
      tooltip: {
        backgroundColor: colour("text"),
        titleColor: colour("surface"),
        bodyColor: colour("surface"),
        footerColor: colour("surface"),
        displayColors: false,
        callbacks: {
          label: (/** @type {any} */ item) => `${item.dataset.label}: ${count(item.raw)}`,
          footer: (/** @type {any[]} */ [item]) =>
            (incomplete[item?.dataIndex] ? "Incomplete" : ""),
        },
      },
    },
  };
}
