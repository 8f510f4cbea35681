// Charts over time. Chart.js is loaded when the first chart appears, so it delays no page.

import { h, redraw } from "./dom.js";
import { clock, count } from "./format.js";

/**
 * @typedef {object} ChartOptions
 * @property {string} label What the chart shows, with its main figures, for screen readers.
 * @property {"bar" | "line"} type Bars for counts in an interval, lines for levels.
 * @property {number[]} times Evenly spaced, in milliseconds.
 * @property {(number | null)[]} values One for each time. An unknown value is null.
 * @property {string} name Stands before a value in the tooltip.
 * @property {import("./ui.js").Tone} tone
 */

const LIBRARY = "../vendor/chart.js";
const COMPACT = new Intl.NumberFormat("en-US", { notation: "compact" });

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
  const instance = known?.chart ?? new Chart(canvas, { type: options.type, ...wanted });
  charts.set(canvas, { chart: instance, drawn });
}

/**
 * @param {ChartOptions} options
 * @param {(name: string) => string} colour
 */
function data({ type, times, values, name, tone }, colour) {
  /** @type {(value: unknown, index: number) => number} */
  const dot = (_, index) => (index === times.length - 1 ? 2 : 0);
  return {
    labels: times.map(clock),
    datasets: [{
      label: name,
      data: [...values],
      borderColor: colour(`${tone}-fill`),
      backgroundColor: colour(`${tone}-fill`) + (type === "line" ? "22" : ""),
      ...(type === "line"
        // The dot on the newest value keeps a line of one point visible.
        ? { fill: true, borderWidth: 1.5, pointRadius: values.map(dot), clip: false }
        : { categoryPercentage: 1, barPercentage: 0.75 }),
    }],
  };
}

/**
 * @param {ChartOptions} options
 * @param {(name: string) => string} colour
 */
function appearance({ times }, colour) {
  // The axis has a label every 15 minutes, or every 3 minutes if the chart is short.
  const period = (times[times.length - 1] - times[0] > 1_200_000 ? 15 : 3) * 60_000;
  const periodOf = (/** @type {number} */ index) => Math.floor(times[index] / period);
  const timeLabel = (/** @type {number} */ index) =>
    index > 0 && periodOf(index) !== periodOf(index - 1)
      ? clock(periodOf(index) * period).slice(0, 5)
      : null;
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
      tooltip: {
        backgroundColor: colour("text"),
        titleColor: colour("surface"),
        bodyColor: colour("surface"),
        displayColors: false,
        callbacks: {
          label: (/** @type {any} */ item) => `${item.dataset.label}: ${count(item.raw)}`,
        },
      },
    },
  };
}
