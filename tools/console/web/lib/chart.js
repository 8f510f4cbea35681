// Charts over time. Chart.js is loaded when the first chart appears, so it delays no page.

import { h, redraw } from "./dom.js";
import { clock, count } from "./format.js";

/**
 * @typedef {object} Series
 * @property {string} label
 * @property {import("./ui.js").Tone} tone
 * @property {(number | null)[]} values One for each time. An unknown value is null.
 */
/**
 * @typedef {object} ChartOptions
 * @property {string} label What the chart shows, with its main figures, for screen readers.
 * @property {"bar" | "line"} type Bars for counts in an interval, lines for levels.
 * @property {number[]} times Evenly spaced, in milliseconds.
 * @property {Series[]} series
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
function data({ type, times, series }, colour) {
  return {
    labels: times.map(clock),
    datasets: series.map(({ label, tone, values }, index) => ({
      label,
      data: [...values],
      borderColor: colour(`${tone}-fill`),
      backgroundColor: colour(`${tone}-fill`) + (type === "line" ? "22" : ""),
      ...(type === "line"
        ? { fill: index === 0, borderWidth: 1.5, pointRadius: 0, borderDash: index ? [4, 3] : [] }
        : { categoryPercentage: 1, barPercentage: 0.75 }),
    })),
  };
}

/**
 * @param {ChartOptions} options
 * @param {(name: string) => string} colour
 */
function appearance({ type, times, series }, colour) {
  // The first time in each quarter of an hour gets a label.
  const quarter = (/** @type {number} */ index) => Math.floor(times[index] / 900_000);
  const timeLabel = (/** @type {number} */ index) =>
    index > 0 && quarter(index) !== quarter(index - 1)
      ? clock(quarter(index) * 900_000).slice(0, 5)
      : null;
  const color = colour("muted");
  return {
    animation: false,
    maintainAspectRatio: false,
    interaction: { mode: "index", intersect: false },
    scales: {
      x: {
        stacked: type === "bar",
        grid: { display: false, borderColor: colour("line-strong") },
        ticks: { color, autoSkip: false, maxRotation: 0, callback: timeLabel },
      },
      y: {
        stacked: type === "bar",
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
      legend: { display: series.length > 1, align: "end", labels: { color, boxWidth: 14 } },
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
