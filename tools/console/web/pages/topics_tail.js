// The live tail of a topic, with the newest event first.

import { button } from "../lib/actions.js";
import { h } from "../lib/dom.js";
import { json, plural, sentence, size } from "../lib/format.js";
import { href } from "../lib/links.js";
import { code, exactTime, muted, text } from "../lib/text.js";
import { badge, card, empty, loaded, notice } from "../lib/ui.js";

/**
 * @typedef {object} TailedEvent
 * @property {string} topic
 * @property {string} time
 * @property {string} node
 * @property {object} params
 * @property {object} headers
 * @property {string} [payload]
 * @property {string} [payload_base64]
 */
/**
 * @typedef {object} EventEntry
 * @property {TailedEvent} event
 * @property {number} payload_bytes
 * @property {boolean} payload_cut
 * @property {boolean} params_omitted
 */
/** @typedef {{gap: "overflow" | "busy" | "restarted", missed: number | null}} Gap */
/**
 * @typedef {object} Answer
 * @property {(EventEntry | Gap)[]} entries
 * @property {number} cursor
 * @property {Record<string, string>} names
 * @property {string | null} hint
 */

const MOST_LINES = 300;

/** @param {Gap} entry */
function describeGap({ gap, missed }) {
  if (gap === "restarted") return "The tail was interrupted here, so events may be missing.";
  const advice = "Use a selector or a longer topic to see all events.";
  if (gap === "busy") {
    return "Events may be missing here. The topic is so busy that the tail took a break, " +
      `to spare the publishers. ${advice}`;
  }
  const events = missed === null ? "some events" : plural(missed, "event");
  return `The tail missed ${events} here. ${advice}`;
}

/** @param {EventEntry} entry */
function content({ event, payload_bytes: bytes, payload_cut: cut, params_omitted: omitted }) {
  const part = (/** @type {string} */ label, /** @type {string} */ value) =>
    h("div", null, label && h("span.muted.small", null, `${label} `), code(value));
  const extent = cut ? `, the beginning of ${size(bytes)}` : "";
  return [
    Object.keys(event.params).length > 0 && part("", json(event.params)),
    omitted && muted("The parameters are too large to show."),
    event.payload && part(`Payload${extent}`, event.payload),
    event.payload_base64 && part(`Payload in base64${extent}`, event.payload_base64),
    Object.keys(event.headers).length > 0 && part("Headers", json(event.headers)),
  ];
}

/** @param {EventEntry | Gap} entry @param {number} key @param {Record<string, string>} names */
function line(entry, key, names) {
  if ("gap" in entry) return h("li.gap", { key }, describeGap(entry));
  const { time, topic, node } = entry.event;
  return h("li", { key },
    muted(exactTime(time)),
    h("span", null, text(topic)),
    h("div.tail-content", null, content(entry)),
    h("span.tail-source.muted.small", null, text(names[node] ?? node.slice(0, 8))));
}

/**
 * Starts to read the tail, and returns the function that describes its card.
 * @param {import("../lib/page.js").Page} page
 * @param {string} topic
 * @param {string} where
 */
export function startTail(page, topic, where) {
  /** @type {import("../lib/dom.js").View[]} */
  let lines = [];
  /**
   * What the user sees during a pause.
   * @type {{lines: typeof lines, events: number} | null}
   */
  let paused = null;
  let [after, keys, events] = [0, 0, 0];
  /** @type {import("../lib/poll.js").Poll<Answer>} */
  const poll = page.poll("/api/tail", () => ({ topic, where, after }), {
    every: 1,
    onData: (/** @type {Answer} */ { entries, cursor, names }) => {
      after = cursor;
      events += entries.filter((entry) => "event" in entry).length;
      const fresh = entries.map((entry) => line(entry, ++keys, names));
      lines = [...fresh.reverse(), ...lines].slice(0, MOST_LINES);
    },
  });
  const toggle = () => (paused = paused ? null : { lines, events });
  const state = () => (paused
    ? [badge("Paused", "warning", "paused"), ` ${plural(events - paused.events, "new event")}`]
    : [badge("Live", "active"), ` ${plural(events, "event")}`,
      keys > MOST_LINES && `, of which the page keeps the newest ${MOST_LINES}`]);
  return () => card({
    key: "tail",
    title: ["Tail of ", text(topic)],
    note: poll.data && !poll.error && state(),
    actions: [
      poll.data && button(paused ? "Continue" : "Pause", toggle),
      h("a.button", { href: href("/topics") }, "Stop"),
    ],
  }, loaded(poll, ({ hint }) => [
    hint && notice("info", sentence(hint)),
    (paused?.lines ?? lines).length === 0
      ? empty("Waiting for events", "The tail shows the events that are published from now on. " +
        "It takes no events from other subscribers.")
      : h("ol.tail.flush", { tabindex: 0, "aria-label": "Events, newest first" },
        paused?.lines ?? lines),
  ]));
}
