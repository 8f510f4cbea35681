// The parts from which every page is built. components.css gives them their look.

import { h } from "./dom.js";
import { printable, sentence } from "./format.js";
import { icon } from "./icons.js";
import { lost } from "./session.js";
import { text } from "./text.js";

/** @typedef {import("./dom.js").Child} Child */
/** @typedef {import("./icons.js").IconName} IconName */
/** @typedef {"ok" | "warning" | "critical" | "active" | "neutral"} Tone */

/**
 * The top of a page. Its title also names the browser's tab.
 * @param {object} options
 * @param {string} options.title
 * @param {{label: string, href: string}} [options.parent] The list that a detail page belongs to.
 * @param {Child} [options.badges]
 * @param {Child} [options.subtitle]
 * @param {Child} [options.actions]
 */
export function pageHeader({ title, parent, badges, subtitle, actions }) {
  return h("header.page-header", null,
    h("div.page-heading", null,
      parent && h("a.parent", { href: parent.href }, text(parent.label), icon("right")),
      h("div.row", null, h("h1", null, text(title)), badges),
      subtitle && h("p.muted", null, subtitle)),
    actions && h("div.row", null, actions));
}

/**
 * A titled section. Tables, lists of facts and empty states reach its edges by themselves.
 * @param {{title?: Child, note?: Child, actions?: Child, key?: string}} options
 * @param {Child[]} children
 */
export function card({ title, note, actions, key }, ...children) {
  return h("section.card", { key },
    (title || note || actions) && h("header.card-header", null,
      title && h("h2", null, title),
      note && h("span.card-note", null, note),
      actions && h("div.row.card-actions", null, actions)),
    h("div.card-body", null, children));
}

/**
 * Puts cards side by side where there is room.
 * @param {Child[]} children
 */
export function columns(...children) {
  return h("div.columns", null, children);
}

/**
 * Puts buttons, badges or chips in a line that wraps.
 * @param {Child[]} children
 */
export function row(...children) {
  return h("div.row", null, children);
}

/** @typedef {{label: string, value: Child, note?: Child, tone?: Tone, href?: string}} Stat */

/**
 * The few headline figures of a page. Give a tone only to a figure that needs attention.
 * @param {(Stat | false | null | undefined)[]} items
 */
export function stats(items) {
  return h("div.stats", null, items.map((item) =>
    item && h(item.href ? "a.stat" : "div.stat", { href: item.href },
      h("span.stat-label", null, item.label),
      h("span.stat-value", { class: item.tone && `toned ${item.tone}` },
        item.value, item.tone && icon(item.tone)),
      item.note && h("span.stat-note", null, item.note))));
}

/**
 * Names with their values. A pair without a value is left out.
 * @param {([Child, Child] | false | null | undefined | "")[]} pairs
 */
export function facts(pairs) {
  return h("dl.facts", null, pairs.map((pair) =>
    pair && (pair[1] || pair[1] === 0) && [h("dt", null, pair[0]), h("dd", null, pair[1])]));
}

/**
 * A state in a word or two, with the colour and the shape of its tone.
 * @param {string} label
 * @param {Tone} [tone]
 * @param {IconName} [shape]
 */
export function badge(label, tone = "neutral", shape = tone) {
  return h("span.badge", { class: tone }, icon(shape), printable(label));
}

/** @type {Record<string, [Tone, IconName?]>} */
const STATES = {
  ok: ["ok"], up: ["ok"], alive: ["ok"], succeeded: ["ok"], sent: ["ok"],
  active: ["active"], running: ["active"],
  queued: ["neutral", "waiting"], delayed: ["neutral", "waiting"], pending: ["neutral", "waiting"],
  waiting: ["neutral", "waiting"],
  suspended: ["warning", "paused"], paused: ["warning", "paused"], drained: ["warning", "paused"],
  draining: ["warning", "paused"],
  warning: ["warning"], suspect: ["warning"], left: ["warning"],
  critical: ["critical"], dead: ["critical"], offline: ["critical"], silent: ["critical"],
  duplicate: ["critical"], failed: ["critical"], given_up: ["critical"], error: ["critical"],
  expired: ["critical"], revoked: ["critical"],
  healthy: ["ok"], primary: ["ok"], backup: ["ok"],
  forming: ["active"], dissolving: ["active"], joining: ["active"], copying: ["active"],
  recovering: ["active"],
  degraded: ["warning"], electing: ["warning"], unavailable: ["critical"], damaged: ["critical"],
};

/**
 * The tone of a state of a job, host, queue, schedule or durable event.
 * @param {string} state
 */
export function toneOf(state) {
  return STATES[state.toLowerCase()]?.[0] ?? "neutral";
}

/**
 * The word for a state on all pages. GIVEN_UP reads "Given up".
 * @param {string} state
 */
export function stateName(state) {
  const name = state.toLowerCase();
  return name === "ok" ? "OK" : name.charAt(0).toUpperCase() + name.slice(1).replaceAll("_", " ");
}

/**
 * The badge for any state that `toneOf()` knows.
 * @param {string} state
 */
export function stateBadge(state) {
  return badge(stateName(state), toneOf(state), STATES[state.toLowerCase()]?.[1]);
}

/**
 * A bar that fills from the left. Write its figures beside it, because a bar alone is not exact.
 * @param {object} options
 * @param {string} options.label The figures in words, for screen readers and the tooltip.
 * @param {number} options.max
 * @param {{value: number, tone?: Tone}[]} options.parts
 * @param {number[]} [options.marks] Values at which to draw a line, for example watermarks.
 * @param {boolean} [options.large]
 */
export function meter({ label, max, parts, marks = [], large = false }) {
  const share = (/** @type {number} */ value) => `${max > 0 ? Math.min(value / max, 1) * 100 : 0}%`;
  return h("span.meter",
    { role: "img", "aria-label": label, title: label, class: large && "large" },
    h("span.meter-track", null, parts.map(({ value, tone = "active" }) =>
      value > 0 && h("span.meter-part", { class: tone, style: { width: share(value) } }))),
    marks.map((value) => h("span.meter-mark", { style: { left: share(value) } })));
}

/**
 * A remark above the content that it concerns, for example that an owner is offline.
 * @param {Tone | "info"} tone
 * @param {Child[]} children
 */
export function notice(tone, ...children) {
  return h("div.notice", { class: tone === "info" ? "active" : tone },
    icon(tone), h("div", null, children));
}

/**
 * Stands in for a list without entries.
 * @param {string} title What is absent, for example "No failed jobs".
 * @param {Child[]} advice How entries come to be, or what to try.
 */
export function empty(title, ...advice) {
  return h("div.empty", null, h("p.empty-title", null, title), h("p.muted", null, advice));
}

/**
 * Shows the answer of a poll, or that it is loading, or its error. After an error, the previous
 * answer stays visible below the message.
 * @template T
 * @param {import("./poll.js").Poll<T>} poll
 * @param {(data: T) => Child} view
 * @returns {Child}
 */
export function loaded({ data, error }, view) {
  // The shell's banner already reports a lost connection.
  const reported = error && lost() && (error.status === 0 || error.lostNode);
  return [
    error && !reported && h("div", { role: "alert" }, notice("critical", sentence(error.message),
      data !== undefined && " The figures below are from the last answer.")),
    data !== undefined ? view(data) : [
      reported && empty("No data yet", "This page fills in when the connection returns."),
      !error && loading(),
    ],
  ];
}

export function loading() {
  return h("div.loading", { role: "status" }, "Loading…");
}

/**
 * Links that switch between the views of one page.
 * @param {string} label What the links choose, for screen readers.
 * @param {{label: Child, href: string, current: boolean, count?: Child}[]} items
 */
export function tabs(label, items) {
  return h("nav.tabs", { "aria-label": label }, items.map((item) =>
    h("a", { href: item.href, "aria-current": item.current ? "true" : null },
      item.label, item.count !== undefined && h("span.tab-count", null, item.count))));
}

/**
 * Steps in the order in which they happened.
 * @param {{time: Child, title: Child, tone?: Tone, shape?: IconName, detail?: Child}[]} steps
 */
export function timeline(steps) {
  return h("ol.timeline", null, steps.map(({ time, title, tone = "neutral", shape, detail }) =>
    h("li", null,
      h("span.timeline-time", null, time),
      h("span.timeline-mark.toned", { class: tone }, icon(shape ?? tone)),
      h("div.timeline-step", null, h("div", null, title), detail))));
}

/**
 * Content that the user opens. It stays open during updates.
 * @param {Child} summary
 * @param {Child[]} children
 */
export function disclosure(summary, ...children) {
  return h("details", null, h("summary", null, icon("right"), summary), children);
}
