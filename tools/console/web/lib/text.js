// Shows users' data, links and times inside a line or a block.

import { h } from "./dom.js";
import { NONE, age, clock, count, dateTime, json, printable } from "./format.js";
import { href } from "./links.js";
import { now } from "./session.js";

/** @typedef {import("./dom.js").Child} Child */

/**
 * A string that a user sent. It wraps anywhere, and its direction does not affect its neighbours.
 * @param {string} value
 */
export function text(value) {
  return h("bdi", null, printable(value));
}

/**
 * Like `text()`, but cut off after two lines. Use it for errors and parameters in tables.
 * @param {string} value
 */
export function clipped(value) {
  const shown = printable(value.slice(0, 1000));
  return h("span.clipped", { title: shown }, h("bdi", null, shown));
}

/**
 * Like `text()`, in a fixed-width font, for IDs, selectors and values.
 * @param {string} value
 */
export function code(value) {
  return h("code", null, text(value));
}

/**
 * Secondary text.
 * @param {Child[]} children
 */
export function muted(...children) {
  return h("span.muted", null, children);
}

/**
 * A count in a table. Zero is muted, so that the other figures stand out.
 * @param {import("./format.js").Figure} value
 */
export function figure(value) {
  return value ? count(value) : muted(count(value));
}

/**
 * A link to a page. A string as its label is treated as users' data.
 * @param {Child} label
 * @param {string} path
 * @param {import("./links.js").Parameters} [parameters]
 */
export function link(label, path, parameters) {
  return h("a", { href: href(path, parameters) }, typeof label === "string" ? text(label) : label);
}

/**
 * A small label for a tag or a parameter, optionally a link.
 * @param {string} label
 * @param {string} [address] From `href()`.
 */
export function chip(label, address) {
  return h(address ? "a.chip" : "span.chip", { href: address }, text(label));
}

/**
 * A traceback, a log or another text of many lines. The block scrolls if the text is long.
 * @param {string} value
 * @param {{label?: string, follow?: boolean}} options With `follow`, the block stays scrolled to
 *   its end while the text grows, until the user scrolls up.
 */
export function block(value, { label, follow = false } = {}) {
  return h("pre.block", {
    tabindex: 0,
    role: label && "group",
    "aria-label": label,
    onscroll: follow && ((/** @type {{target: HTMLElement}} */ { target }) => {
      const below = target.scrollHeight - target.scrollTop - target.clientHeight;
      target.toggleAttribute("data-scrolled-up", below > 8);
    }),
    updated: follow && ((/** @type {HTMLElement} */ element) => {
      if (!element.hasAttribute("data-scrolled-up")) element.scrollTop = element.scrollHeight;
    }),
  }, printable(value));
}

/**
 * A value as indented JSON.
 * @param {unknown} value
 * @param {string} [label]
 */
export function jsonBlock(value, label) {
  return block(json(value, true), { label });
}

/**
 * @param {string | number} time
 * @param {string} label
 */
function timeElement(time, label) {
  const utc = new Date(time).toISOString();
  return h("time", { datetime: utc, title: `${dateTime(time)} (${utc})` }, label);
}

/**
 * For example "3 min ago" or "in 2 h", with the exact time as a tooltip.
 * @param {string | number | null | undefined} time RFC 3339, or milliseconds.
 */
export function relativeTime(time) {
  if (!time) return muted(NONE);
  const seconds = (now() - new Date(time).getTime()) / 1000;
  if (Math.abs(seconds) < 1) return timeElement(time, "now");
  return timeElement(time, seconds > 0 ? `${age(seconds)} ago` : `in ${age(-seconds)}`);
}

/**
 * The time of day, with the date unless it is today.
 * @param {string | number | null | undefined} time RFC 3339, or milliseconds.
 */
export function exactTime(time) {
  if (!time) return muted(NONE);
  const today = new Date(time).toDateString() === new Date(now()).toDateString();
  return timeElement(time, today ? clock(time) : dateTime(time));
}
