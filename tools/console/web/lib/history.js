// The card with the charts of the jobs, for the whole cluster or for one queue.

import { chart } from "./chart.js";
import { h } from "./dom.js";
import { count } from "./format.js";
import { icon } from "./icons.js";
import { currentRoute, href } from "./links.js";
import { exactTime, text } from "./text.js";
import { badge, card, loaded, tabs } from "./ui.js";

/** @typedef {import("./dom.js").Child} Child */
/**
 * @typedef {object} History
 * @property {string} start
 * @property {number} step
 * @property {(number | null)[]} succeeded
 * @property {(number | null)[]} failed
 * @property {(number | null)[]} waiting
 * @property {{name: string, reason: string}[]} missing
 * @property {{name: string, since: string}[]} partial
 * @property {{name: string, from: string, until: string}[]} gaps
 * @property {{name: string, until: string}[]} last_known
 */
/**
 * A chart has `points` points, each of which joins `width` values of the route.
 * @typedef {{span: string, bar: string, points: number, width: number}} View
 */
/** @typedef {View & {label: string, range: string, step?: number, every: number}} Range */

/** @type {Range[]} */
const RANGES = [
  {
    label: "Hour", range: "", step: 10, every: 2,
    span: "hour", bar: "one minute", points: 60, width: 6,
  },
  { label: "Day", range: "1d", every: 10, span: "day", bar: "20 minutes", points: 72, width: 2 },
  { label: "Week", range: "7d", every: 10, span: "week", bar: "two hours", points: 84, width: 2 },
];
/** @type {View} */
const FIRST_MINUTES = { span: "10 minutes", bar: "10 seconds", points: 60, width: 1 };
/** @type {Record<string, string>} */
const REASONS = { offline: "offline", silent: "no answer" };

/**
 * Starts the poll, and returns the function that describes the card. The parameter `range` of the
 * page's address selects the range.
 * @param {import("./page.js").Page} page
 * @param {string} [queue]
 */
export function historyCard(page, queue) {
  const chosen = RANGES.find(({ range }) => range === page.param("range")) ?? RANGES[0];
  const { range, step, every } = chosen;
  const history = page.poll("/api/history", { range, step, queue }, { every });
  const { path } = currentRoute();
  const choice = () => tabs("Range of the charts", RANGES.map((one) => ({
    label: one.label, current: one === chosen,
    href: href(path, { ...Object.fromEntries(page.params), range: one.range }),
  })));
  return () => {
    const view = history.data && isYoung(history.data, chosen) ? FIRST_MINUTES : chosen;
    const isOutdated = history.data?.last_known.length > 0;
    return card({
      title: `Jobs in the last ${view.span}`, note: `Each bar is ${view.bar}.`, key: "history",
      actions: [isOutdated && badge("Last known", "warning"), choice()],
    }, loaded(history, (data) => [charts(data, view), remarks(data)]));
  };
}

/**
 * A cluster that has just started would fill only the edge of an hour, so its charts zoom in.
 * @param {History} history
 * @param {Range} range
 */
function isYoung(history, range) {
  const earlier = history.waiting.slice(0, -FIRST_MINUTES.points);
  const begin = Date.parse(history.start) + earlier.length * history.step * 1000;
  return range === RANGES[0] && earlier.every((value) => value === null) &&
    lackingTimes(history).every(([from]) => from >= begin);
}

/**
 * The beginning and the end of each time for which an owner's counts are missing.
 * @param {History} history
 */
function lackingTimes({ gaps, last_known: lastKnown }) {
  return [
    ...gaps.map(({ from, until }) => [Date.parse(from), Date.parse(until)]),
    ...lastKnown.map(({ until }) => [Date.parse(until), Infinity]),
  ];
}

/** @param {(number | null)[]} values */
function total(values) {
  return values.reduce((/** @type {number} */ sum, value) => sum + (value ?? 0), 0);
}

/**
 * @param {History} history
 * @param {View} view
 */
function charts(history, { span, points, width }) {
  // Points begin at round times, so that the bars keep their height as time passes.
  const step = history.step * 1000;
  const start = Math.round(Date.parse(history.start) / step);
  const first = (Math.ceil((start + history.waiting.length) / width) - points) * width;
  const times = Array.from({ length: points }, (_, index) => (first + index * width) * step);
  const lacking = lackingTimes(history);
  const incomplete = times.map((time) =>
    lacking.some(([from, until]) => from < time + width * step && until > time));
  /**
   * @param {string} title
   * @param {"bar" | "line"} type
   * @param {import("./ui.js").Tone} tone
   * @param {(number | null)[]} all
   */
  const panel = (title, type, tone, all) => {
    const values = times.map((_, index) => {
      const begin = first - start + index * width;
      const known = all.slice(begin, begin + width).flatMap((value) => value ?? []);
      return known.length === 0 ? null : type === "bar" ? total(known) : known[known.length - 1];
    });
    const latest = all.filter((value) => value !== null).at(-1);
    const note = latest === undefined ? "no history"
      : type === "bar" ? `${count(total(all))} in total`
      : `${count(latest)} ${history.last_known.length > 0 ? "when last known" : "now"}`;
    const label = `${title} in the last ${span}: ${note}`;
    return h("div", null,
      h("div.row", null, h("h3", null, title), h("span.card-note", null, note)),
      chart({ label, type, times, values, incomplete, name: title, tone }));
  };
  return h("div.charts", null,
    panel("Succeeded", "bar", "ok", history.succeeded),
    panel("Failed", "bar", "critical", history.failed),
    panel("Queued", "line", "active", history.waiting));
}

/**
 * A sentence that names the first few items.
 * @template T
 * @param {string} opening
 * @param {T[]} items
 * @param {(item: T) => Child} show
 */
function listing(opening, items, show) {
  return items.length > 0 && [
    ` ${opening} `, items.slice(0, 3).map((item, index) => [index > 0 && ", ", show(item)]),
    items.length > 3 && ` and ${items.length - 3} more`, ".",
  ];
}

/** @param {History} history */
function remarks({ missing, partial, gaps, last_known: lastKnown }) {
  const absent = missing.filter(({ name }) => !lastKnown.some((known) => known.name === name));
  const newestFirst = [...gaps].sort((a, b) => b.until.localeCompare(a.until));
  const sentences = [
    listing("The charts show the last known counts of", lastKnown,
      ({ name, until }) => [text(name), " (last answer at ", exactTime(until), ")"]),
    listing("The charts lack the jobs of", absent,
      ({ name, reason }) => [text(name), ` (${REASONS[reason] ?? reason})`]),
    listing("Shaded times lack the counts of", newestFirst, ({ name, from, until }) =>
      [text(name), " from ", exactTime(from), " to ", exactTime(until)]),
    listing("The history begins for", partial,
      ({ name, since }) => [text(name), " at about ", exactTime(since)]),
  ];
  return sentences.some(Boolean) && h("p.muted.small.chart-gaps", null, icon("info"), sentences);
}
