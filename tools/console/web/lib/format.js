// Turns figures, times and users' data into strings. An unknown figure is "?", never 0.

/** @typedef {number | bigint | null | undefined} Figure */

const NUMBERS = new Intl.NumberFormat("en-US");
const ROUGH_NUMBERS = new Intl.NumberFormat("en-US", { maximumSignificantDigits: 2 });
// Control characters other than tab and line feed, and the characters that reorder text.
const UNPRINTABLE = /[\0-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]/g;

/** Stands in a cell to which no value applies. */
export const NONE = "–";

/**
 * For example "1,204".
 * @param {Figure} value
 */
export function count(value) {
  return value === null || value === undefined ? "?" : NUMBERS.format(value);
}

/**
 * For example "1 job" or "1,204 jobs".
 * @param {Figure} value
 * @param {string} noun
 */
export function plural(value, noun, nouns = `${noun}s`) {
  return `${count(value)} ${value === 1 ? noun : nouns}`;
}

/**
 * For example "0.25/s" or "1,204/s".
 * @param {number | null | undefined} perSecond
 */
export function rate(perSecond) {
  if (perSecond === null || perSecond === undefined) return "?";
  if (perSecond > 0 && perSecond < 0.01) return "<0.01/s";
  return `${perSecond < 10 ? ROUGH_NUMBERS.format(perSecond) : count(Math.round(perSecond))}/s`;
}

/**
 * For example "410 GB", in the command line's units.
 * @param {Figure} bytes
 */
export function size(bytes) {
  if (bytes === null || bytes === undefined) return "?";
  let value = Number(bytes);
  let unit = 0;
  for (; value >= 999.5; unit++) value /= 1000;
  const rounded = value < 10 ? Math.round(value * 10) / 10 : Math.round(value);
  return `${rounded}\u00a0${["B", "kB", "MB", "GB", "TB", "PB", "EB"][unit]}`;
}

/**
 * For example "40 ms", "2.5 s", "14 min", "3 h" or "4 d".
 * @param {Figure} seconds
 */
export function duration(seconds) {
  if (seconds === null || seconds === undefined) return "?";
  const value = Math.max(Number(seconds), 0);
  if (value > 0 && value < 0.9995) return `${Math.max(Math.round(value * 1000), 1)}\u00a0ms`;
  return value < 10 ? `${Math.round(value * 10) / 10}\u00a0s` : age(value);
}

/**
 * Like `duration()`, in whole seconds, for a time that keeps growing.
 * @param {Figure} seconds
 */
export function age(seconds) {
  if (seconds === null || seconds === undefined) return "?";
  const value = Math.max(Number(seconds), 0);
  if (value < 120) return `${Math.floor(value)}\u00a0s`;
  if (value < 7200) return `${Math.floor(value / 60)}\u00a0min`;
  if (value < 172_800) return `${Math.floor(value / 3600)}\u00a0h`;
  return `${count(Math.floor(value / 86_400))}\u00a0d`;
}

/**
 * @param {number[]} parts
 * @param {string} separator
 */
function padded(parts, separator) {
  return parts.map((part) => String(part).padStart(2, "0")).join(separator);
}

/**
 * For example "06:25:31", in the browser's time zone.
 * @param {string | number} time
 */
export function clock(time) {
  const date = new Date(time);
  return padded([date.getHours(), date.getMinutes(), date.getSeconds()], ":");
}

/**
 * For example "2026-12-27 06:25:31", in the browser's time zone.
 * @param {string | number} time
 */
export function dateTime(time) {
  const date = new Date(time);
  return `${padded([date.getFullYear(), date.getMonth() + 1, date.getDate()], "-")} ${clock(time)}`;
}

/**
 * Escapes control characters, so that they cannot hide or reorder text.
 * @param {string} text
 */
export function printable(text) {
  return text.replace(UNPRINTABLE, (character) => {
    const code = character.charCodeAt(0);
    return code < 256 ? `\\x${code.toString(16).padStart(2, "0")}` : `\\u${code.toString(16)}`;
  });
}

/**
 * Turns a message of the command line into a sentence, with a capital and a full stop. A first
 * word that may be a name keeps its spelling.
 * @param {string} message
 */
export function sentence(message) {
  const opening = /^(a|an|the|no|not|cannot|invalid|unknown|expected|this|there|too|only|give) /;
  const text = opening.test(message) ? message[0].toUpperCase() + message.slice(1) : message;
  return printable(/[.?!]$/.test(text) ? text : `${text}.`);
}

/**
 * Like `JSON.stringify`, but it also writes the bigints that stand for very large integers.
 * @param {unknown} value
 * @param {boolean} [indented] Whether to write each member on a line of its own.
 * @returns {string}
 */
export function json(value, indented = false) {
  if (typeof value === "bigint") return String(value);
  if (typeof value !== "object" || value === null) return JSON.stringify(value) ?? "null";
  const [open, close] = Array.isArray(value) ? "[]" : "{}";
  const members = Object.entries(value).map(([name, member]) =>
    (open === "{" ? `${JSON.stringify(name)}: ` : "") + json(member, indented));
  if (!indented || members.length === 0) return open + members.join(", ") + close;
  return `${open}\n  ${members.join(",\n").replaceAll("\n", "\n  ")}\n${close}`;
}
